// Original file: proto/onceward/v1/admin.proto

import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from '../../onceward/v1/Record.ts';
import type { FoundEvent as _onceward_v1_FoundEvent, FoundEvent__Output as _onceward_v1_FoundEvent__Output } from '../../onceward/v1/FoundEvent.ts';

export interface FindRecordsResponse {
  'records'?: (_onceward_v1_Record)[];
  'operationsTried'?: (string)[];
  'streamsTried'?: (string)[];
  'operationsIncomplete'?: (boolean);
  'events'?: (_onceward_v1_FoundEvent)[];
  'searchIncomplete'?: (boolean);
}

export interface FindRecordsResponse__Output {
  'records': (_onceward_v1_Record__Output)[];
  'operationsTried': (string)[];
  'streamsTried': (string)[];
  'operationsIncomplete': (boolean);
  'events': (_onceward_v1_FoundEvent__Output)[];
  'searchIncomplete': (boolean);
}
