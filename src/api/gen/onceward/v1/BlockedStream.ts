// Original file: proto/onceward/v1/sequence.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { SequenceServiceGetResponse as _onceward_v1_SequenceServiceGetResponse, SequenceServiceGetResponse__Output as _onceward_v1_SequenceServiceGetResponse__Output } from '../../onceward/v1/SequenceServiceGetResponse.ts';
import type { Long } from '@grpc/proto-loader';

// Original file: proto/onceward/v1/sequence.proto

export const _onceward_v1_BlockedStream_Cause = {
  CAUSE_UNSPECIFIED: 'CAUSE_UNSPECIFIED',
  GAP: 'GAP',
  FAILED: 'FAILED',
} as const;

export type _onceward_v1_BlockedStream_Cause =
  | 'CAUSE_UNSPECIFIED'
  | 0
  | 'GAP'
  | 1
  | 'FAILED'
  | 2

export type _onceward_v1_BlockedStream_Cause__Output = typeof _onceward_v1_BlockedStream_Cause[keyof typeof _onceward_v1_BlockedStream_Cause]

export interface BlockedStream {
  'stream'?: (string);
  'cause'?: (_onceward_v1_BlockedStream_Cause);
  'blockedAt'?: (_google_protobuf_Timestamp | null);
  'position'?: (_onceward_v1_SequenceServiceGetResponse | null);
  'nextSequence'?: (number | string | Long);
  'sequence'?: (number | string | Long);
  'operation'?: (string);
  'key'?: (string);
}

export interface BlockedStream__Output {
  'stream': (string);
  'cause': (_onceward_v1_BlockedStream_Cause__Output);
  'blockedAt': (_google_protobuf_Timestamp__Output | null);
  'position': (_onceward_v1_SequenceServiceGetResponse__Output | null);
  'nextSequence': (string);
  'sequence': (string);
  'operation': (string);
  'key': (string);
}
