// Original file: proto/onceward/v1/admin.proto

import type { RunChange as _onceward_v1_RunChange, RunChange__Output as _onceward_v1_RunChange__Output } from '../../onceward/v1/RunChange.ts';

export interface ApplyRunRequest {
  'namespace'?: (string);
  'runId'?: (string);
  'changes'?: (_onceward_v1_RunChange)[];
}

export interface ApplyRunRequest__Output {
  'namespace': (string);
  'runId': (string);
  'changes': (_onceward_v1_RunChange__Output)[];
}
