// Original file: proto/onceward/v1/admin.proto

import type { UnfinishedCount as _onceward_v1_UnfinishedCount, UnfinishedCount__Output as _onceward_v1_UnfinishedCount__Output } from '../../onceward/v1/UnfinishedCount.ts';
import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from '../../onceward/v1/RecordAddress.ts';
import type { Long } from '@grpc/proto-loader';

export interface RecordGroup {
  'id'?: (string);
  'operation'?: (string);
  'errorPattern'?: (string);
  'count'?: (number | string | Long);
  'states'?: (_onceward_v1_UnfinishedCount)[];
  'firstAt'?: (_google_protobuf_Timestamp | null);
  'lastAt'?: (_google_protobuf_Timestamp | null);
  'examples'?: (_onceward_v1_RecordAddress)[];
}

export interface RecordGroup__Output {
  'id': (string);
  'operation': (string);
  'errorPattern': (string);
  'count': (string);
  'states': (_onceward_v1_UnfinishedCount__Output)[];
  'firstAt': (_google_protobuf_Timestamp__Output | null);
  'lastAt': (_google_protobuf_Timestamp__Output | null);
  'examples': (_onceward_v1_RecordAddress__Output)[];
}
