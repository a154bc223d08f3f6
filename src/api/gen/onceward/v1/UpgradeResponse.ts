// Original file: proto/onceward/v1/admin.proto

import type { OldSidecar as _onceward_v1_OldSidecar, OldSidecar__Output as _onceward_v1_OldSidecar__Output } from '../../onceward/v1/OldSidecar.ts';

// Original file: proto/onceward/v1/admin.proto

export const _onceward_v1_UpgradeResponse_Outcome = {
  OUTCOME_UNSPECIFIED: 'OUTCOME_UNSPECIFIED',
  UPGRADED: 'UPGRADED',
  CURRENT: 'CURRENT',
  READY: 'READY',
  BLOCKED: 'BLOCKED',
} as const;

export type _onceward_v1_UpgradeResponse_Outcome =
  | 'OUTCOME_UNSPECIFIED'
  | 0
  | 'UPGRADED'
  | 1
  | 'CURRENT'
  | 2
  | 'READY'
  | 3
  | 'BLOCKED'
  | 4

export type _onceward_v1_UpgradeResponse_Outcome__Output = typeof _onceward_v1_UpgradeResponse_Outcome[keyof typeof _onceward_v1_UpgradeResponse_Outcome]

export interface UpgradeResponse {
  'outcome'?: (_onceward_v1_UpgradeResponse_Outcome);
  'storeFormat'?: (number);
  'storeFormatMax'?: (number);
  'oldSidecars'?: (_onceward_v1_OldSidecar)[];
}

export interface UpgradeResponse__Output {
  'outcome': (_onceward_v1_UpgradeResponse_Outcome__Output);
  'storeFormat': (number);
  'storeFormatMax': (number);
  'oldSidecars': (_onceward_v1_OldSidecar__Output)[];
}
