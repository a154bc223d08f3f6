// Original file: proto/onceward/v1/admin.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { OperationRetries as _onceward_v1_OperationRetries, OperationRetries__Output as _onceward_v1_OperationRetries__Output } from '../../onceward/v1/OperationRetries.ts';
import type { RetryAnomaly as _onceward_v1_RetryAnomaly, RetryAnomaly__Output as _onceward_v1_RetryAnomaly__Output } from '../../onceward/v1/RetryAnomaly.ts';
import type { Long } from '@grpc/proto-loader';

export interface GetRetryStatsResponse {
  'since'?: (_google_protobuf_Timestamp | null);
  'operations'?: (_onceward_v1_OperationRetries)[];
  'delayBoundsMs'?: (number | string | Long)[];
  'anomalies'?: (_onceward_v1_RetryAnomaly)[];
}

export interface GetRetryStatsResponse__Output {
  'since': (_google_protobuf_Timestamp__Output | null);
  'operations': (_onceward_v1_OperationRetries__Output)[];
  'delayBoundsMs': (string)[];
  'anomalies': (_onceward_v1_RetryAnomaly__Output)[];
}
