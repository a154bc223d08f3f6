// Original file: proto/onceward/v1/admin.proto

import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from '../../onceward/v1/RecordAddress.ts';
import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from '../../onceward/v1/Record.ts';

// Original file: proto/onceward/v1/admin.proto

export const _onceward_v1_EraseResponse_Outcome = {
  OUTCOME_UNSPECIFIED: 'OUTCOME_UNSPECIFIED',
  ERASED: 'ERASED',
  NOT_FOUND: 'NOT_FOUND',
  UNFINISHED: 'UNFINISHED',
  UNDELIVERED: 'UNDELIVERED',
} as const;

export type _onceward_v1_EraseResponse_Outcome =
  | 'OUTCOME_UNSPECIFIED'
  | 0
  | 'ERASED'
  | 1
  | 'NOT_FOUND'
  | 2
  | 'UNFINISHED'
  | 3
  | 'UNDELIVERED'
  | 4

export type _onceward_v1_EraseResponse_Outcome__Output = typeof _onceward_v1_EraseResponse_Outcome[keyof typeof _onceward_v1_EraseResponse_Outcome]

export interface EraseResponse {
  'outcome'?: (_onceward_v1_EraseResponse_Outcome);
  'records'?: (_onceward_v1_RecordAddress)[];
  'eventIds'?: (string)[];
  'unfinished'?: (_onceward_v1_Record | null);
  'nextPageToken'?: (string);
}

export interface EraseResponse__Output {
  'outcome': (_onceward_v1_EraseResponse_Outcome__Output);
  'records': (_onceward_v1_RecordAddress__Output)[];
  'eventIds': (string)[];
  'unfinished': (_onceward_v1_Record__Output | null);
  'nextPageToken': (string);
}
