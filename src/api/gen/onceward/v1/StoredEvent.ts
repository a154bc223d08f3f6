// Original file: proto/onceward/v1/inbox.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { EventHeader as _onceward_v1_EventHeader, EventHeader__Output as _onceward_v1_EventHeader__Output } from '../../onceward/v1/EventHeader.ts';
import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from '../../onceward/v1/RecordAddress.ts';
import type { Long } from '@grpc/proto-loader';

export interface StoredEvent {
  'eventId'?: (string);
  'key'?: (string);
  'stream'?: (string);
  'sequence'?: (number | string | Long);
  'subscription'?: (string);
  'acceptedAt'?: (_google_protobuf_Timestamp | null);
  'method'?: (string);
  'headers'?: (_onceward_v1_EventHeader)[];
  'bodySize'?: (number | string | Long);
  'bodyChunks'?: (number);
  'openDeliveries'?: (number);
  'traceparent'?: (string);
  'payloadError'?: (string);
  'erased'?: (boolean);
  'address'?: (_onceward_v1_RecordAddress | null);
  '_sequence'?: "sequence";
}

export interface StoredEvent__Output {
  'eventId': (string);
  'key': (string);
  'stream': (string);
  'sequence'?: (string);
  'subscription': (string);
  'acceptedAt': (_google_protobuf_Timestamp__Output | null);
  'method': (string);
  'headers': (_onceward_v1_EventHeader__Output)[];
  'bodySize': (string);
  'bodyChunks': (number);
  'openDeliveries': (number);
  'traceparent': (string);
  'payloadError': (string);
  'erased': (boolean);
  'address': (_onceward_v1_RecordAddress__Output | null);
  '_sequence'?: "sequence";
}
