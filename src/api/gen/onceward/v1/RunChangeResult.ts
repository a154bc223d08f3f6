// Original file: proto/onceward/v1/admin.proto

import type { ResolveResponse as _onceward_v1_ResolveResponse, ResolveResponse__Output as _onceward_v1_ResolveResponse__Output } from '../../onceward/v1/ResolveResponse.ts';
import type { ForgetResponse as _onceward_v1_ForgetResponse, ForgetResponse__Output as _onceward_v1_ForgetResponse__Output } from '../../onceward/v1/ForgetResponse.ts';
import type { Status as _google_rpc_Status, Status__Output as _google_rpc_Status__Output } from '../../google/rpc/Status.ts';

export interface RunChangeResult {
  'resolve'?: (_onceward_v1_ResolveResponse | null);
  'forget'?: (_onceward_v1_ForgetResponse | null);
  'error'?: (_google_rpc_Status | null);
  'result'?: "resolve"|"forget"|"error";
}

export interface RunChangeResult__Output {
  'resolve'?: (_onceward_v1_ResolveResponse__Output | null);
  'forget'?: (_onceward_v1_ForgetResponse__Output | null);
  'error'?: (_google_rpc_Status__Output | null);
  'result'?: "resolve"|"forget"|"error";
}
