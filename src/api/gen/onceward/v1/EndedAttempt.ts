// Original file: proto/onceward/v1/types.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { Long } from '@grpc/proto-loader';

// Original file: proto/onceward/v1/types.proto

export const _onceward_v1_EndedAttempt_Ending = {
  ENDING_UNSPECIFIED: 'ENDING_UNSPECIFIED',
  RETRYABLE: 'RETRYABLE',
  LAPSED: 'LAPSED',
} as const;

export type _onceward_v1_EndedAttempt_Ending =
  | 'ENDING_UNSPECIFIED'
  | 0
  | 'RETRYABLE'
  | 1
  | 'LAPSED'
  | 2

export type _onceward_v1_EndedAttempt_Ending__Output = typeof _onceward_v1_EndedAttempt_Ending[keyof typeof _onceward_v1_EndedAttempt_Ending]

export interface EndedAttempt {
  'number'?: (number);
  'fencingToken'?: (number | string | Long);
  'startedAt'?: (_google_protobuf_Timestamp | null);
  'endedAt'?: (_google_protobuf_Timestamp | null);
  'ending'?: (_onceward_v1_EndedAttempt_Ending);
  'traceparent'?: (string);
  'owner'?: (string);
  'error'?: (string);
}

export interface EndedAttempt__Output {
  'number': (number);
  'fencingToken': (string);
  'startedAt': (_google_protobuf_Timestamp__Output | null);
  'endedAt': (_google_protobuf_Timestamp__Output | null);
  'ending': (_onceward_v1_EndedAttempt_Ending__Output);
  'traceparent': (string);
  'owner': (string);
  'error': (string);
}
