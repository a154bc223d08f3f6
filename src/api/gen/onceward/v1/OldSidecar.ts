// Original file: proto/onceward/v1/admin.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

export interface OldSidecar {
  'shard'?: (string);
  'lastWriteAt'?: (_google_protobuf_Timestamp | null);
}

export interface OldSidecar__Output {
  'shard': (string);
  'lastWriteAt': (_google_protobuf_Timestamp__Output | null);
}
