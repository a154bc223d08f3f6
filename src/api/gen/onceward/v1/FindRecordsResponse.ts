// Original file: proto/onceward/v1/admin.proto

import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from '../../onceward/v1/Record.ts';

export interface FindRecordsResponse {
  'records'?: (_onceward_v1_Record)[];
  'operationsTried'?: (string)[];
  'streamsTried'?: (string)[];
  'operationsIncomplete'?: (boolean);
}

export interface FindRecordsResponse__Output {
  'records': (_onceward_v1_Record__Output)[];
  'operationsTried': (string)[];
  'streamsTried': (string)[];
  'operationsIncomplete': (boolean);
}
