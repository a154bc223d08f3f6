// Original file: proto/onceward/v1/admin.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

export interface RetryAnomaly {
  'namespace'?: (string);
  'operation'?: (string);
  'caller'?: (string);
  'callers'?: (number);
  'feature'?: (string);
  'explanation'?: (string);
  'active'?: (boolean);
  'firstSeenAt'?: (_google_protobuf_Timestamp | null);
  'lastSeenAt'?: (_google_protobuf_Timestamp | null);
}

export interface RetryAnomaly__Output {
  'namespace': (string);
  'operation': (string);
  'caller': (string);
  'callers': (number);
  'feature': (string);
  'explanation': (string);
  'active': (boolean);
  'firstSeenAt': (_google_protobuf_Timestamp__Output | null);
  'lastSeenAt': (_google_protobuf_Timestamp__Output | null);
}
