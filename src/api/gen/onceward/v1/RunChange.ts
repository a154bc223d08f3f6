// Original file: proto/onceward/v1/admin.proto

import type { ResolveRequest as _onceward_v1_ResolveRequest, ResolveRequest__Output as _onceward_v1_ResolveRequest__Output } from '../../onceward/v1/ResolveRequest.ts';
import type { ForgetRequest as _onceward_v1_ForgetRequest, ForgetRequest__Output as _onceward_v1_ForgetRequest__Output } from '../../onceward/v1/ForgetRequest.ts';

export interface RunChange {
  'resolve'?: (_onceward_v1_ResolveRequest | null);
  'forget'?: (_onceward_v1_ForgetRequest | null);
  'call'?: "resolve"|"forget";
}

export interface RunChange__Output {
  'resolve'?: (_onceward_v1_ResolveRequest__Output | null);
  'forget'?: (_onceward_v1_ForgetRequest__Output | null);
  'call'?: "resolve"|"forget";
}
