// Original file: proto/onceward/v1/inbox.proto

import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from '../../onceward/v1/Record.ts';
import type { DeliveryAttempt as _onceward_v1_DeliveryAttempt, DeliveryAttempt__Output as _onceward_v1_DeliveryAttempt__Output } from '../../onceward/v1/DeliveryAttempt.ts';
import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

export interface TargetRecord {
  'target'?: (string);
  'record'?: (_onceward_v1_Record | null);
  'lastAttempts'?: (_onceward_v1_DeliveryAttempt)[];
  'retryAt'?: (_google_protobuf_Timestamp | null);
  'filtered'?: (boolean);
}

export interface TargetRecord__Output {
  'target': (string);
  'record': (_onceward_v1_Record__Output | null);
  'lastAttempts': (_onceward_v1_DeliveryAttempt__Output)[];
  'retryAt': (_google_protobuf_Timestamp__Output | null);
  'filtered': (boolean);
}
