// Original file: proto/onceward/v1/admin.proto

import type { ActivitySample as _onceward_v1_ActivitySample, ActivitySample__Output as _onceward_v1_ActivitySample__Output } from '../../onceward/v1/ActivitySample.ts';

export interface GetActivityResponse {
  'samples'?: (_onceward_v1_ActivitySample)[];
}

export interface GetActivityResponse__Output {
  'samples': (_onceward_v1_ActivitySample__Output)[];
}
