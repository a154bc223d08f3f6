// Original file: proto/onceward/v1/admin.proto

import type { _onceward_v1_Record_State, _onceward_v1_Record_State__Output } from '../../onceward/v1/Record.ts';
import type { Long } from '@grpc/proto-loader';

export interface GroupRecordsRequest {
  'namespace'?: (string);
  'states'?: (_onceward_v1_Record_State)[];
  'olderThanMs'?: (number | string | Long);
  'operation'?: (string);
  'errorContains'?: (string);
  'pageToken'?: (string);
  'keyContains'?: (string);
  'startedAfterMs'?: (number | string | Long);
  'startedBeforeMs'?: (number | string | Long);
  'excludeInbox'?: (boolean);
  '_operation'?: "operation";
}

export interface GroupRecordsRequest__Output {
  'namespace': (string);
  'states': (_onceward_v1_Record_State__Output)[];
  'olderThanMs': (string);
  'operation'?: (string);
  'errorContains': (string);
  'pageToken': (string);
  'keyContains': (string);
  'startedAfterMs': (string);
  'startedBeforeMs': (string);
  'excludeInbox': (boolean);
  '_operation'?: "operation";
}
