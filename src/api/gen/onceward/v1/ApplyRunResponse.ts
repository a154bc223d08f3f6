// Original file: proto/onceward/v1/admin.proto

import type { RunChangeResult as _onceward_v1_RunChangeResult, RunChangeResult__Output as _onceward_v1_RunChangeResult__Output } from '../../onceward/v1/RunChangeResult.ts';

export interface ApplyRunResponse {
  'results'?: (_onceward_v1_RunChangeResult)[];
}

export interface ApplyRunResponse__Output {
  'results': (_onceward_v1_RunChangeResult__Output)[];
}
