// Original file: proto/onceward/v1/inbox.proto

import type { StoredEvent as _onceward_v1_StoredEvent, StoredEvent__Output as _onceward_v1_StoredEvent__Output } from '../../onceward/v1/StoredEvent.ts';
import type { TargetRecord as _onceward_v1_TargetRecord, TargetRecord__Output as _onceward_v1_TargetRecord__Output } from '../../onceward/v1/TargetRecord.ts';

export interface GetEventResponse {
  'event'?: (_onceward_v1_StoredEvent | null);
  'targets'?: (_onceward_v1_TargetRecord)[];
  'body'?: (Buffer | Uint8Array | string);
  'nextPageToken'?: (string);
}

export interface GetEventResponse__Output {
  'event': (_onceward_v1_StoredEvent__Output | null);
  'targets': (_onceward_v1_TargetRecord__Output)[];
  'body': (Buffer);
  'nextPageToken': (string);
}
