// Original file: proto/onceward/v1/admin.proto

import type { RecordGroup as _onceward_v1_RecordGroup, RecordGroup__Output as _onceward_v1_RecordGroup__Output } from '../../onceward/v1/RecordGroup.ts';

export interface GroupRecordsResponse {
  'groups'?: (_onceward_v1_RecordGroup)[];
  'nextPageToken'?: (string);
  'supportsSearch'?: (boolean);
}

export interface GroupRecordsResponse__Output {
  'groups': (_onceward_v1_RecordGroup__Output)[];
  'nextPageToken': (string);
  'supportsSearch': (boolean);
}
