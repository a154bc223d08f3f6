// Original file: proto/onceward/v1/admin.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AcceptLossRequest as _onceward_v1_AcceptLossRequest, AcceptLossRequest__Output as _onceward_v1_AcceptLossRequest__Output } from '../../onceward/v1/AcceptLossRequest.ts';
import type { AcceptLossResponse as _onceward_v1_AcceptLossResponse, AcceptLossResponse__Output as _onceward_v1_AcceptLossResponse__Output } from '../../onceward/v1/AcceptLossResponse.ts';
import type { ApplyRunRequest as _onceward_v1_ApplyRunRequest, ApplyRunRequest__Output as _onceward_v1_ApplyRunRequest__Output } from '../../onceward/v1/ApplyRunRequest.ts';
import type { ApplyRunResponse as _onceward_v1_ApplyRunResponse, ApplyRunResponse__Output as _onceward_v1_ApplyRunResponse__Output } from '../../onceward/v1/ApplyRunResponse.ts';
import type { EndRunRequest as _onceward_v1_EndRunRequest, EndRunRequest__Output as _onceward_v1_EndRunRequest__Output } from '../../onceward/v1/EndRunRequest.ts';
import type { EndRunResponse as _onceward_v1_EndRunResponse, EndRunResponse__Output as _onceward_v1_EndRunResponse__Output } from '../../onceward/v1/EndRunResponse.ts';
import type { EraseRequest as _onceward_v1_EraseRequest, EraseRequest__Output as _onceward_v1_EraseRequest__Output } from '../../onceward/v1/EraseRequest.ts';
import type { EraseResponse as _onceward_v1_EraseResponse, EraseResponse__Output as _onceward_v1_EraseResponse__Output } from '../../onceward/v1/EraseResponse.ts';
import type { FindRecordsRequest as _onceward_v1_FindRecordsRequest, FindRecordsRequest__Output as _onceward_v1_FindRecordsRequest__Output } from '../../onceward/v1/FindRecordsRequest.ts';
import type { FindRecordsResponse as _onceward_v1_FindRecordsResponse, FindRecordsResponse__Output as _onceward_v1_FindRecordsResponse__Output } from '../../onceward/v1/FindRecordsResponse.ts';
import type { ForgetRequest as _onceward_v1_ForgetRequest, ForgetRequest__Output as _onceward_v1_ForgetRequest__Output } from '../../onceward/v1/ForgetRequest.ts';
import type { ForgetResponse as _onceward_v1_ForgetResponse, ForgetResponse__Output as _onceward_v1_ForgetResponse__Output } from '../../onceward/v1/ForgetResponse.ts';
import type { GetActivityRequest as _onceward_v1_GetActivityRequest, GetActivityRequest__Output as _onceward_v1_GetActivityRequest__Output } from '../../onceward/v1/GetActivityRequest.ts';
import type { GetActivityResponse as _onceward_v1_GetActivityResponse, GetActivityResponse__Output as _onceward_v1_GetActivityResponse__Output } from '../../onceward/v1/GetActivityResponse.ts';
import type { GetRetryStatsRequest as _onceward_v1_GetRetryStatsRequest, GetRetryStatsRequest__Output as _onceward_v1_GetRetryStatsRequest__Output } from '../../onceward/v1/GetRetryStatsRequest.ts';
import type { GetRetryStatsResponse as _onceward_v1_GetRetryStatsResponse, GetRetryStatsResponse__Output as _onceward_v1_GetRetryStatsResponse__Output } from '../../onceward/v1/GetRetryStatsResponse.ts';
import type { GetServerInfoRequest as _onceward_v1_GetServerInfoRequest, GetServerInfoRequest__Output as _onceward_v1_GetServerInfoRequest__Output } from '../../onceward/v1/GetServerInfoRequest.ts';
import type { GetServerInfoResponse as _onceward_v1_GetServerInfoResponse, GetServerInfoResponse__Output as _onceward_v1_GetServerInfoResponse__Output } from '../../onceward/v1/GetServerInfoResponse.ts';
import type { GetStatsRequest as _onceward_v1_GetStatsRequest, GetStatsRequest__Output as _onceward_v1_GetStatsRequest__Output } from '../../onceward/v1/GetStatsRequest.ts';
import type { GetStatsResponse as _onceward_v1_GetStatsResponse, GetStatsResponse__Output as _onceward_v1_GetStatsResponse__Output } from '../../onceward/v1/GetStatsResponse.ts';
import type { GroupRecordsRequest as _onceward_v1_GroupRecordsRequest, GroupRecordsRequest__Output as _onceward_v1_GroupRecordsRequest__Output } from '../../onceward/v1/GroupRecordsRequest.ts';
import type { GroupRecordsResponse as _onceward_v1_GroupRecordsResponse, GroupRecordsResponse__Output as _onceward_v1_GroupRecordsResponse__Output } from '../../onceward/v1/GroupRecordsResponse.ts';
import type { ListAuditRequest as _onceward_v1_ListAuditRequest, ListAuditRequest__Output as _onceward_v1_ListAuditRequest__Output } from '../../onceward/v1/ListAuditRequest.ts';
import type { ListAuditResponse as _onceward_v1_ListAuditResponse, ListAuditResponse__Output as _onceward_v1_ListAuditResponse__Output } from '../../onceward/v1/ListAuditResponse.ts';
import type { ListNamespacesRequest as _onceward_v1_ListNamespacesRequest, ListNamespacesRequest__Output as _onceward_v1_ListNamespacesRequest__Output } from '../../onceward/v1/ListNamespacesRequest.ts';
import type { ListNamespacesResponse as _onceward_v1_ListNamespacesResponse, ListNamespacesResponse__Output as _onceward_v1_ListNamespacesResponse__Output } from '../../onceward/v1/ListNamespacesResponse.ts';
import type { ListRecordsRequest as _onceward_v1_ListRecordsRequest, ListRecordsRequest__Output as _onceward_v1_ListRecordsRequest__Output } from '../../onceward/v1/ListRecordsRequest.ts';
import type { ListRecordsResponse as _onceward_v1_ListRecordsResponse, ListRecordsResponse__Output as _onceward_v1_ListRecordsResponse__Output } from '../../onceward/v1/ListRecordsResponse.ts';
import type { ReadResultRequest as _onceward_v1_ReadResultRequest, ReadResultRequest__Output as _onceward_v1_ReadResultRequest__Output } from '../../onceward/v1/ReadResultRequest.ts';
import type { ReadResultResponse as _onceward_v1_ReadResultResponse, ReadResultResponse__Output as _onceward_v1_ReadResultResponse__Output } from '../../onceward/v1/ReadResultResponse.ts';
import type { ResolveRequest as _onceward_v1_ResolveRequest, ResolveRequest__Output as _onceward_v1_ResolveRequest__Output } from '../../onceward/v1/ResolveRequest.ts';
import type { ResolveResponse as _onceward_v1_ResolveResponse, ResolveResponse__Output as _onceward_v1_ResolveResponse__Output } from '../../onceward/v1/ResolveResponse.ts';
import type { StartRunRequest as _onceward_v1_StartRunRequest, StartRunRequest__Output as _onceward_v1_StartRunRequest__Output } from '../../onceward/v1/StartRunRequest.ts';
import type { StartRunResponse as _onceward_v1_StartRunResponse, StartRunResponse__Output as _onceward_v1_StartRunResponse__Output } from '../../onceward/v1/StartRunResponse.ts';
import type { UpgradeRequest as _onceward_v1_UpgradeRequest, UpgradeRequest__Output as _onceward_v1_UpgradeRequest__Output } from '../../onceward/v1/UpgradeRequest.ts';
import type { UpgradeResponse as _onceward_v1_UpgradeResponse, UpgradeResponse__Output as _onceward_v1_UpgradeResponse__Output } from '../../onceward/v1/UpgradeResponse.ts';

export interface AdminServiceClient extends grpc.Client {
  AcceptLoss(argument: _onceward_v1_AcceptLossRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  AcceptLoss(argument: _onceward_v1_AcceptLossRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  AcceptLoss(argument: _onceward_v1_AcceptLossRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  AcceptLoss(argument: _onceward_v1_AcceptLossRequest, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  acceptLoss(argument: _onceward_v1_AcceptLossRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  acceptLoss(argument: _onceward_v1_AcceptLossRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  acceptLoss(argument: _onceward_v1_AcceptLossRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  acceptLoss(argument: _onceward_v1_AcceptLossRequest, callback: grpc.requestCallback<_onceward_v1_AcceptLossResponse__Output>): grpc.ClientUnaryCall;
  
  ApplyRun(argument: _onceward_v1_ApplyRunRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  ApplyRun(argument: _onceward_v1_ApplyRunRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  ApplyRun(argument: _onceward_v1_ApplyRunRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  ApplyRun(argument: _onceward_v1_ApplyRunRequest, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  applyRun(argument: _onceward_v1_ApplyRunRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  applyRun(argument: _onceward_v1_ApplyRunRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  applyRun(argument: _onceward_v1_ApplyRunRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  applyRun(argument: _onceward_v1_ApplyRunRequest, callback: grpc.requestCallback<_onceward_v1_ApplyRunResponse__Output>): grpc.ClientUnaryCall;
  
  EndRun(argument: _onceward_v1_EndRunRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  EndRun(argument: _onceward_v1_EndRunRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  EndRun(argument: _onceward_v1_EndRunRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  EndRun(argument: _onceward_v1_EndRunRequest, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  endRun(argument: _onceward_v1_EndRunRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  endRun(argument: _onceward_v1_EndRunRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  endRun(argument: _onceward_v1_EndRunRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  endRun(argument: _onceward_v1_EndRunRequest, callback: grpc.requestCallback<_onceward_v1_EndRunResponse__Output>): grpc.ClientUnaryCall;
  
  Erase(argument: _onceward_v1_EraseRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  Erase(argument: _onceward_v1_EraseRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  Erase(argument: _onceward_v1_EraseRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  Erase(argument: _onceward_v1_EraseRequest, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  erase(argument: _onceward_v1_EraseRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  erase(argument: _onceward_v1_EraseRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  erase(argument: _onceward_v1_EraseRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  erase(argument: _onceward_v1_EraseRequest, callback: grpc.requestCallback<_onceward_v1_EraseResponse__Output>): grpc.ClientUnaryCall;
  
  FindRecords(argument: _onceward_v1_FindRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  FindRecords(argument: _onceward_v1_FindRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  FindRecords(argument: _onceward_v1_FindRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  FindRecords(argument: _onceward_v1_FindRecordsRequest, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  findRecords(argument: _onceward_v1_FindRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  findRecords(argument: _onceward_v1_FindRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  findRecords(argument: _onceward_v1_FindRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  findRecords(argument: _onceward_v1_FindRecordsRequest, callback: grpc.requestCallback<_onceward_v1_FindRecordsResponse__Output>): grpc.ClientUnaryCall;
  
  Forget(argument: _onceward_v1_ForgetRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  Forget(argument: _onceward_v1_ForgetRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  Forget(argument: _onceward_v1_ForgetRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  Forget(argument: _onceward_v1_ForgetRequest, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  forget(argument: _onceward_v1_ForgetRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  forget(argument: _onceward_v1_ForgetRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  forget(argument: _onceward_v1_ForgetRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  forget(argument: _onceward_v1_ForgetRequest, callback: grpc.requestCallback<_onceward_v1_ForgetResponse__Output>): grpc.ClientUnaryCall;
  
  GetActivity(argument: _onceward_v1_GetActivityRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  GetActivity(argument: _onceward_v1_GetActivityRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  GetActivity(argument: _onceward_v1_GetActivityRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  GetActivity(argument: _onceward_v1_GetActivityRequest, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  getActivity(argument: _onceward_v1_GetActivityRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  getActivity(argument: _onceward_v1_GetActivityRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  getActivity(argument: _onceward_v1_GetActivityRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  getActivity(argument: _onceward_v1_GetActivityRequest, callback: grpc.requestCallback<_onceward_v1_GetActivityResponse__Output>): grpc.ClientUnaryCall;
  
  GetRetryStats(argument: _onceward_v1_GetRetryStatsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  GetRetryStats(argument: _onceward_v1_GetRetryStatsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  GetRetryStats(argument: _onceward_v1_GetRetryStatsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  GetRetryStats(argument: _onceward_v1_GetRetryStatsRequest, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  getRetryStats(argument: _onceward_v1_GetRetryStatsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  getRetryStats(argument: _onceward_v1_GetRetryStatsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  getRetryStats(argument: _onceward_v1_GetRetryStatsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  getRetryStats(argument: _onceward_v1_GetRetryStatsRequest, callback: grpc.requestCallback<_onceward_v1_GetRetryStatsResponse__Output>): grpc.ClientUnaryCall;
  
  GetServerInfo(argument: _onceward_v1_GetServerInfoRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  GetServerInfo(argument: _onceward_v1_GetServerInfoRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  GetServerInfo(argument: _onceward_v1_GetServerInfoRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  GetServerInfo(argument: _onceward_v1_GetServerInfoRequest, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  getServerInfo(argument: _onceward_v1_GetServerInfoRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  getServerInfo(argument: _onceward_v1_GetServerInfoRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  getServerInfo(argument: _onceward_v1_GetServerInfoRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  getServerInfo(argument: _onceward_v1_GetServerInfoRequest, callback: grpc.requestCallback<_onceward_v1_GetServerInfoResponse__Output>): grpc.ClientUnaryCall;
  
  GetStats(argument: _onceward_v1_GetStatsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  GetStats(argument: _onceward_v1_GetStatsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  GetStats(argument: _onceward_v1_GetStatsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  GetStats(argument: _onceward_v1_GetStatsRequest, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  getStats(argument: _onceward_v1_GetStatsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  getStats(argument: _onceward_v1_GetStatsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  getStats(argument: _onceward_v1_GetStatsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  getStats(argument: _onceward_v1_GetStatsRequest, callback: grpc.requestCallback<_onceward_v1_GetStatsResponse__Output>): grpc.ClientUnaryCall;
  
  GroupRecords(argument: _onceward_v1_GroupRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  GroupRecords(argument: _onceward_v1_GroupRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  GroupRecords(argument: _onceward_v1_GroupRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  GroupRecords(argument: _onceward_v1_GroupRecordsRequest, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  groupRecords(argument: _onceward_v1_GroupRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  groupRecords(argument: _onceward_v1_GroupRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  groupRecords(argument: _onceward_v1_GroupRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  groupRecords(argument: _onceward_v1_GroupRecordsRequest, callback: grpc.requestCallback<_onceward_v1_GroupRecordsResponse__Output>): grpc.ClientUnaryCall;
  
  ListAudit(argument: _onceward_v1_ListAuditRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  ListAudit(argument: _onceward_v1_ListAuditRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  ListAudit(argument: _onceward_v1_ListAuditRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  ListAudit(argument: _onceward_v1_ListAuditRequest, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  listAudit(argument: _onceward_v1_ListAuditRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  listAudit(argument: _onceward_v1_ListAuditRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  listAudit(argument: _onceward_v1_ListAuditRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  listAudit(argument: _onceward_v1_ListAuditRequest, callback: grpc.requestCallback<_onceward_v1_ListAuditResponse__Output>): grpc.ClientUnaryCall;
  
  ListNamespaces(argument: _onceward_v1_ListNamespacesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  ListNamespaces(argument: _onceward_v1_ListNamespacesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  ListNamespaces(argument: _onceward_v1_ListNamespacesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  ListNamespaces(argument: _onceward_v1_ListNamespacesRequest, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  listNamespaces(argument: _onceward_v1_ListNamespacesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  listNamespaces(argument: _onceward_v1_ListNamespacesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  listNamespaces(argument: _onceward_v1_ListNamespacesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  listNamespaces(argument: _onceward_v1_ListNamespacesRequest, callback: grpc.requestCallback<_onceward_v1_ListNamespacesResponse__Output>): grpc.ClientUnaryCall;
  
  ListRecords(argument: _onceward_v1_ListRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  ListRecords(argument: _onceward_v1_ListRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  ListRecords(argument: _onceward_v1_ListRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  ListRecords(argument: _onceward_v1_ListRecordsRequest, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  listRecords(argument: _onceward_v1_ListRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  listRecords(argument: _onceward_v1_ListRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  listRecords(argument: _onceward_v1_ListRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  listRecords(argument: _onceward_v1_ListRecordsRequest, callback: grpc.requestCallback<_onceward_v1_ListRecordsResponse__Output>): grpc.ClientUnaryCall;
  
  ReadResult(argument: _onceward_v1_ReadResultRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  ReadResult(argument: _onceward_v1_ReadResultRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  ReadResult(argument: _onceward_v1_ReadResultRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  ReadResult(argument: _onceward_v1_ReadResultRequest, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  readResult(argument: _onceward_v1_ReadResultRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  readResult(argument: _onceward_v1_ReadResultRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  readResult(argument: _onceward_v1_ReadResultRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  readResult(argument: _onceward_v1_ReadResultRequest, callback: grpc.requestCallback<_onceward_v1_ReadResultResponse__Output>): grpc.ClientUnaryCall;
  
  Resolve(argument: _onceward_v1_ResolveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  Resolve(argument: _onceward_v1_ResolveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  Resolve(argument: _onceward_v1_ResolveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  Resolve(argument: _onceward_v1_ResolveRequest, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  resolve(argument: _onceward_v1_ResolveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  resolve(argument: _onceward_v1_ResolveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  resolve(argument: _onceward_v1_ResolveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  resolve(argument: _onceward_v1_ResolveRequest, callback: grpc.requestCallback<_onceward_v1_ResolveResponse__Output>): grpc.ClientUnaryCall;
  
  StartRun(argument: _onceward_v1_StartRunRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  StartRun(argument: _onceward_v1_StartRunRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  StartRun(argument: _onceward_v1_StartRunRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  StartRun(argument: _onceward_v1_StartRunRequest, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  startRun(argument: _onceward_v1_StartRunRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  startRun(argument: _onceward_v1_StartRunRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  startRun(argument: _onceward_v1_StartRunRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  startRun(argument: _onceward_v1_StartRunRequest, callback: grpc.requestCallback<_onceward_v1_StartRunResponse__Output>): grpc.ClientUnaryCall;
  
  Upgrade(argument: _onceward_v1_UpgradeRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  Upgrade(argument: _onceward_v1_UpgradeRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  Upgrade(argument: _onceward_v1_UpgradeRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  Upgrade(argument: _onceward_v1_UpgradeRequest, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  upgrade(argument: _onceward_v1_UpgradeRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  upgrade(argument: _onceward_v1_UpgradeRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  upgrade(argument: _onceward_v1_UpgradeRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  upgrade(argument: _onceward_v1_UpgradeRequest, callback: grpc.requestCallback<_onceward_v1_UpgradeResponse__Output>): grpc.ClientUnaryCall;
  
}

export interface AdminServiceHandlers extends grpc.UntypedServiceImplementation {
  AcceptLoss: grpc.handleUnaryCall<_onceward_v1_AcceptLossRequest__Output, _onceward_v1_AcceptLossResponse>;
  
  ApplyRun: grpc.handleUnaryCall<_onceward_v1_ApplyRunRequest__Output, _onceward_v1_ApplyRunResponse>;
  
  EndRun: grpc.handleUnaryCall<_onceward_v1_EndRunRequest__Output, _onceward_v1_EndRunResponse>;
  
  Erase: grpc.handleUnaryCall<_onceward_v1_EraseRequest__Output, _onceward_v1_EraseResponse>;
  
  FindRecords: grpc.handleUnaryCall<_onceward_v1_FindRecordsRequest__Output, _onceward_v1_FindRecordsResponse>;
  
  Forget: grpc.handleUnaryCall<_onceward_v1_ForgetRequest__Output, _onceward_v1_ForgetResponse>;
  
  GetActivity: grpc.handleUnaryCall<_onceward_v1_GetActivityRequest__Output, _onceward_v1_GetActivityResponse>;
  
  GetRetryStats: grpc.handleUnaryCall<_onceward_v1_GetRetryStatsRequest__Output, _onceward_v1_GetRetryStatsResponse>;
  
  GetServerInfo: grpc.handleUnaryCall<_onceward_v1_GetServerInfoRequest__Output, _onceward_v1_GetServerInfoResponse>;
  
  GetStats: grpc.handleUnaryCall<_onceward_v1_GetStatsRequest__Output, _onceward_v1_GetStatsResponse>;
  
  GroupRecords: grpc.handleUnaryCall<_onceward_v1_GroupRecordsRequest__Output, _onceward_v1_GroupRecordsResponse>;
  
  ListAudit: grpc.handleUnaryCall<_onceward_v1_ListAuditRequest__Output, _onceward_v1_ListAuditResponse>;
  
  ListNamespaces: grpc.handleUnaryCall<_onceward_v1_ListNamespacesRequest__Output, _onceward_v1_ListNamespacesResponse>;
  
  ListRecords: grpc.handleUnaryCall<_onceward_v1_ListRecordsRequest__Output, _onceward_v1_ListRecordsResponse>;
  
  ReadResult: grpc.handleUnaryCall<_onceward_v1_ReadResultRequest__Output, _onceward_v1_ReadResultResponse>;
  
  Resolve: grpc.handleUnaryCall<_onceward_v1_ResolveRequest__Output, _onceward_v1_ResolveResponse>;
  
  StartRun: grpc.handleUnaryCall<_onceward_v1_StartRunRequest__Output, _onceward_v1_StartRunResponse>;
  
  Upgrade: grpc.handleUnaryCall<_onceward_v1_UpgradeRequest__Output, _onceward_v1_UpgradeResponse>;
  
}

export interface AdminServiceDefinition extends grpc.ServiceDefinition {
  AcceptLoss: MethodDefinition<_onceward_v1_AcceptLossRequest, _onceward_v1_AcceptLossResponse, _onceward_v1_AcceptLossRequest__Output, _onceward_v1_AcceptLossResponse__Output>
  ApplyRun: MethodDefinition<_onceward_v1_ApplyRunRequest, _onceward_v1_ApplyRunResponse, _onceward_v1_ApplyRunRequest__Output, _onceward_v1_ApplyRunResponse__Output>
  EndRun: MethodDefinition<_onceward_v1_EndRunRequest, _onceward_v1_EndRunResponse, _onceward_v1_EndRunRequest__Output, _onceward_v1_EndRunResponse__Output>
  Erase: MethodDefinition<_onceward_v1_EraseRequest, _onceward_v1_EraseResponse, _onceward_v1_EraseRequest__Output, _onceward_v1_EraseResponse__Output>
  FindRecords: MethodDefinition<_onceward_v1_FindRecordsRequest, _onceward_v1_FindRecordsResponse, _onceward_v1_FindRecordsRequest__Output, _onceward_v1_FindRecordsResponse__Output>
  Forget: MethodDefinition<_onceward_v1_ForgetRequest, _onceward_v1_ForgetResponse, _onceward_v1_ForgetRequest__Output, _onceward_v1_ForgetResponse__Output>
  GetActivity: MethodDefinition<_onceward_v1_GetActivityRequest, _onceward_v1_GetActivityResponse, _onceward_v1_GetActivityRequest__Output, _onceward_v1_GetActivityResponse__Output>
  GetRetryStats: MethodDefinition<_onceward_v1_GetRetryStatsRequest, _onceward_v1_GetRetryStatsResponse, _onceward_v1_GetRetryStatsRequest__Output, _onceward_v1_GetRetryStatsResponse__Output>
  GetServerInfo: MethodDefinition<_onceward_v1_GetServerInfoRequest, _onceward_v1_GetServerInfoResponse, _onceward_v1_GetServerInfoRequest__Output, _onceward_v1_GetServerInfoResponse__Output>
  GetStats: MethodDefinition<_onceward_v1_GetStatsRequest, _onceward_v1_GetStatsResponse, _onceward_v1_GetStatsRequest__Output, _onceward_v1_GetStatsResponse__Output>
  GroupRecords: MethodDefinition<_onceward_v1_GroupRecordsRequest, _onceward_v1_GroupRecordsResponse, _onceward_v1_GroupRecordsRequest__Output, _onceward_v1_GroupRecordsResponse__Output>
  ListAudit: MethodDefinition<_onceward_v1_ListAuditRequest, _onceward_v1_ListAuditResponse, _onceward_v1_ListAuditRequest__Output, _onceward_v1_ListAuditResponse__Output>
  ListNamespaces: MethodDefinition<_onceward_v1_ListNamespacesRequest, _onceward_v1_ListNamespacesResponse, _onceward_v1_ListNamespacesRequest__Output, _onceward_v1_ListNamespacesResponse__Output>
  ListRecords: MethodDefinition<_onceward_v1_ListRecordsRequest, _onceward_v1_ListRecordsResponse, _onceward_v1_ListRecordsRequest__Output, _onceward_v1_ListRecordsResponse__Output>
  ReadResult: MethodDefinition<_onceward_v1_ReadResultRequest, _onceward_v1_ReadResultResponse, _onceward_v1_ReadResultRequest__Output, _onceward_v1_ReadResultResponse__Output>
  Resolve: MethodDefinition<_onceward_v1_ResolveRequest, _onceward_v1_ResolveResponse, _onceward_v1_ResolveRequest__Output, _onceward_v1_ResolveResponse__Output>
  StartRun: MethodDefinition<_onceward_v1_StartRunRequest, _onceward_v1_StartRunResponse, _onceward_v1_StartRunRequest__Output, _onceward_v1_StartRunResponse__Output>
  Upgrade: MethodDefinition<_onceward_v1_UpgradeRequest, _onceward_v1_UpgradeResponse, _onceward_v1_UpgradeRequest__Output, _onceward_v1_UpgradeResponse__Output>
}
