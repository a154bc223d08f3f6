// Original file: proto/onceward/v1/admin.proto

import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from '../../onceward/v1/RecordAddress.ts';
import type { Long } from '@grpc/proto-loader';

export interface ForgetRequest {
  'address'?: (_onceward_v1_RecordAddress | null);
  'reason'?: (string);
  'actor'?: (string);
  'fencingToken'?: (number | string | Long);
  'onlyUnfinished'?: (boolean);
  'unlessInProgress'?: (boolean);
  'seenUpdatedAtMs'?: (number | string | Long);
}

export interface ForgetRequest__Output {
  'address': (_onceward_v1_RecordAddress__Output | null);
  'reason': (string);
  'actor': (string);
  'fencingToken': (string);
  'onlyUnfinished': (boolean);
  'unlessInProgress': (boolean);
  'seenUpdatedAtMs': (string);
}
