// Original file: proto/onceward/v1/admin.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { Long } from '@grpc/proto-loader';

export interface FoundEvent {
  'source'?: (string);
  'eventId'?: (string);
  'key'?: (string);
  'stream'?: (string);
  'sequence'?: (number | string | Long);
  'subscription'?: (string);
  'acceptedAt'?: (_google_protobuf_Timestamp | null);
  'openDeliveries'?: (number);
  'erased'?: (boolean);
  '_sequence'?: "sequence";
}

export interface FoundEvent__Output {
  'source': (string);
  'eventId': (string);
  'key': (string);
  'stream': (string);
  'sequence'?: (string);
  'subscription': (string);
  'acceptedAt': (_google_protobuf_Timestamp__Output | null);
  'openDeliveries': (number);
  'erased': (boolean);
  '_sequence'?: "sequence";
}
