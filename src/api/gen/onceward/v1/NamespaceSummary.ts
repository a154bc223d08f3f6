// Original file: proto/onceward/v1/admin.proto

import type { UnfinishedCount as _onceward_v1_UnfinishedCount, UnfinishedCount__Output as _onceward_v1_UnfinishedCount__Output } from '../../onceward/v1/UnfinishedCount.ts';
import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

export interface NamespaceSummary {
  'namespace'?: (string);
  'unfinished'?: (_onceward_v1_UnfinishedCount)[];
  'countedAt'?: (_google_protobuf_Timestamp | null);
  'operations'?: (string)[];
  'blockedStreams'?: (number);
}

export interface NamespaceSummary__Output {
  'namespace': (string);
  'unfinished': (_onceward_v1_UnfinishedCount__Output)[];
  'countedAt': (_google_protobuf_Timestamp__Output | null);
  'operations': (string)[];
  'blockedStreams': (number);
}
