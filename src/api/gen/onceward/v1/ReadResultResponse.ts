// Original file: proto/onceward/v1/admin.proto

import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from '../../onceward/v1/Record.ts';

export interface ReadResultResponse {
  'record'?: (_onceward_v1_Record | null);
}

export interface ReadResultResponse__Output {
  'record': (_onceward_v1_Record__Output | null);
}
