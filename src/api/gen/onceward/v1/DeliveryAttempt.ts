// Original file: proto/onceward/v1/inbox.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

// Original file: proto/onceward/v1/inbox.proto

export const _onceward_v1_DeliveryAttempt_Outcome = {
  OUTCOME_UNSPECIFIED: 'OUTCOME_UNSPECIFIED',
  SENDING: 'SENDING',
  DELIVERED: 'DELIVERED',
  FAILED: 'FAILED',
  UNKNOWN: 'UNKNOWN',
  NOT_SENT: 'NOT_SENT',
} as const;

export type _onceward_v1_DeliveryAttempt_Outcome =
  | 'OUTCOME_UNSPECIFIED'
  | 0
  | 'SENDING'
  | 1
  | 'DELIVERED'
  | 2
  | 'FAILED'
  | 3
  | 'UNKNOWN'
  | 4
  | 'NOT_SENT'
  | 5

export type _onceward_v1_DeliveryAttempt_Outcome__Output = typeof _onceward_v1_DeliveryAttempt_Outcome[keyof typeof _onceward_v1_DeliveryAttempt_Outcome]

export interface DeliveryAttempt {
  'number'?: (number);
  'outcome'?: (_onceward_v1_DeliveryAttempt_Outcome);
  'startedAt'?: (_google_protobuf_Timestamp | null);
  'durationMs'?: (number);
  'status'?: (number);
  'response'?: (string);
  'error'?: (string);
  '_durationMs'?: "durationMs";
}

export interface DeliveryAttempt__Output {
  'number': (number);
  'outcome': (_onceward_v1_DeliveryAttempt_Outcome__Output);
  'startedAt': (_google_protobuf_Timestamp__Output | null);
  'durationMs'?: (number);
  'status': (number);
  'response': (string);
  'error': (string);
  '_durationMs'?: "durationMs";
}
