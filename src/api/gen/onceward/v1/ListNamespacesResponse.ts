// Original file: proto/onceward/v1/admin.proto

import type { NamespaceSummary as _onceward_v1_NamespaceSummary, NamespaceSummary__Output as _onceward_v1_NamespaceSummary__Output } from '../../onceward/v1/NamespaceSummary.ts';

export interface ListNamespacesResponse {
  'namespaces'?: (_onceward_v1_NamespaceSummary)[];
}

export interface ListNamespacesResponse__Output {
  'namespaces': (_onceward_v1_NamespaceSummary__Output)[];
}
