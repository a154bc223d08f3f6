// Original file: proto/onceward/v1/admin.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

export interface ActivitySample {
  'at'?: (_google_protobuf_Timestamp | null);
  'intervalMs'?: (number);
  'calls'?: (number);
  'started'?: (number);
  'replayed'?: (number);
  'unknown'?: (number);
  'latencyP50Us'?: (number);
  'latencyP99Us'?: (number);
  '_unknown'?: "unknown";
}

export interface ActivitySample__Output {
  'at': (_google_protobuf_Timestamp__Output | null);
  'intervalMs': (number);
  'calls': (number);
  'started': (number);
  'replayed': (number);
  'unknown'?: (number);
  'latencyP50Us': (number);
  'latencyP99Us': (number);
  '_unknown'?: "unknown";
}
