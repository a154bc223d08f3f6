// Original file: proto/onceward/v1/admin.proto

import type { AuditEntry as _onceward_v1_AuditEntry, AuditEntry__Output as _onceward_v1_AuditEntry__Output } from '../../onceward/v1/AuditEntry.ts';

export interface ListAuditResponse {
  'entries'?: (_onceward_v1_AuditEntry)[];
  'nextPageToken'?: (string);
}

export interface ListAuditResponse__Output {
  'entries': (_onceward_v1_AuditEntry__Output)[];
  'nextPageToken': (string);
}
