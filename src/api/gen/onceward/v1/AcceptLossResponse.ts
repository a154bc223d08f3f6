// Original file: proto/onceward/v1/admin.proto

import type { WaitingShard as _onceward_v1_WaitingShard, WaitingShard__Output as _onceward_v1_WaitingShard__Output } from '../../onceward/v1/WaitingShard.ts';

export interface AcceptLossResponse {
  'shards'?: (_onceward_v1_WaitingShard)[];
}

export interface AcceptLossResponse__Output {
  'shards': (_onceward_v1_WaitingShard__Output)[];
}
