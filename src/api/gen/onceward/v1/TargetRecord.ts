// Original file: proto/onceward/v1/inbox.proto

import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from '../../onceward/v1/Record.ts';

export interface TargetRecord {
  'target'?: (string);
  'record'?: (_onceward_v1_Record | null);
}

export interface TargetRecord__Output {
  'target': (string);
  'record': (_onceward_v1_Record__Output | null);
}
