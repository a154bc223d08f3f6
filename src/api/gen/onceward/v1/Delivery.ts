// Original file: proto/onceward/v1/inbox.proto

import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from '../../onceward/v1/RecordAddress.ts';
import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { Long } from '@grpc/proto-loader';

// Original file: proto/onceward/v1/inbox.proto

export const _onceward_v1_Delivery_State = {
  STATE_UNSPECIFIED: 'STATE_UNSPECIFIED',
  WAITING: 'WAITING',
  PARKED: 'PARKED',
  DEAD: 'DEAD',
  DELIVERED: 'DELIVERED',
} as const;

export type _onceward_v1_Delivery_State =
  | 'STATE_UNSPECIFIED'
  | 0
  | 'WAITING'
  | 1
  | 'PARKED'
  | 2
  | 'DEAD'
  | 3
  | 'DELIVERED'
  | 4

export type _onceward_v1_Delivery_State__Output = typeof _onceward_v1_Delivery_State[keyof typeof _onceward_v1_Delivery_State]

export interface Delivery {
  'key'?: (string);
  'stream'?: (string);
  'sequence'?: (number | string | Long);
  'address'?: (_onceward_v1_RecordAddress | null);
  'attempts'?: (number);
  'lastError'?: (string);
  'state'?: (_onceward_v1_Delivery_State);
  'eventId'?: (string);
  'acceptedAt'?: (_google_protobuf_Timestamp | null);
  'run'?: (string);
  'subscription'?: (string);
  'deliveredAt'?: (_google_protobuf_Timestamp | null);
  '_sequence'?: "sequence";
}

export interface Delivery__Output {
  'key': (string);
  'stream': (string);
  'sequence'?: (string);
  'address': (_onceward_v1_RecordAddress__Output | null);
  'attempts': (number);
  'lastError': (string);
  'state': (_onceward_v1_Delivery_State__Output);
  'eventId': (string);
  'acceptedAt': (_google_protobuf_Timestamp__Output | null);
  'run': (string);
  'subscription': (string);
  'deliveredAt': (_google_protobuf_Timestamp__Output | null);
  '_sequence'?: "sequence";
}
