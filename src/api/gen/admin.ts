import type * as grpc from '@grpc/grpc-js';
import type { MessageTypeDefinition } from '@grpc/proto-loader';

import type { Any as _google_protobuf_Any, Any__Output as _google_protobuf_Any__Output } from './google/protobuf/Any.ts';
import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from './google/protobuf/Timestamp.ts';
import type { Status as _google_rpc_Status, Status__Output as _google_rpc_Status__Output } from './google/rpc/Status.ts';
import type { AcceptLossRequest as _onceward_v1_AcceptLossRequest, AcceptLossRequest__Output as _onceward_v1_AcceptLossRequest__Output } from './onceward/v1/AcceptLossRequest.ts';
import type { AcceptLossResponse as _onceward_v1_AcceptLossResponse, AcceptLossResponse__Output as _onceward_v1_AcceptLossResponse__Output } from './onceward/v1/AcceptLossResponse.ts';
import type { ActivitySample as _onceward_v1_ActivitySample, ActivitySample__Output as _onceward_v1_ActivitySample__Output } from './onceward/v1/ActivitySample.ts';
import type { AdminServiceClient as _onceward_v1_AdminServiceClient, AdminServiceDefinition as _onceward_v1_AdminServiceDefinition } from './onceward/v1/AdminService.ts';
import type { ApplyRunRequest as _onceward_v1_ApplyRunRequest, ApplyRunRequest__Output as _onceward_v1_ApplyRunRequest__Output } from './onceward/v1/ApplyRunRequest.ts';
import type { ApplyRunResponse as _onceward_v1_ApplyRunResponse, ApplyRunResponse__Output as _onceward_v1_ApplyRunResponse__Output } from './onceward/v1/ApplyRunResponse.ts';
import type { Attempt as _onceward_v1_Attempt, Attempt__Output as _onceward_v1_Attempt__Output } from './onceward/v1/Attempt.ts';
import type { AuditEntry as _onceward_v1_AuditEntry, AuditEntry__Output as _onceward_v1_AuditEntry__Output } from './onceward/v1/AuditEntry.ts';
import type { CallerInfo as _onceward_v1_CallerInfo, CallerInfo__Output as _onceward_v1_CallerInfo__Output } from './onceward/v1/CallerInfo.ts';
import type { Checkpoint as _onceward_v1_Checkpoint, Checkpoint__Output as _onceward_v1_Checkpoint__Output } from './onceward/v1/Checkpoint.ts';
import type { Defaults as _onceward_v1_Defaults, Defaults__Output as _onceward_v1_Defaults__Output } from './onceward/v1/Defaults.ts';
import type { EndRunRequest as _onceward_v1_EndRunRequest, EndRunRequest__Output as _onceward_v1_EndRunRequest__Output } from './onceward/v1/EndRunRequest.ts';
import type { EndRunResponse as _onceward_v1_EndRunResponse, EndRunResponse__Output as _onceward_v1_EndRunResponse__Output } from './onceward/v1/EndRunResponse.ts';
import type { EndedAttempt as _onceward_v1_EndedAttempt, EndedAttempt__Output as _onceward_v1_EndedAttempt__Output } from './onceward/v1/EndedAttempt.ts';
import type { EraseRequest as _onceward_v1_EraseRequest, EraseRequest__Output as _onceward_v1_EraseRequest__Output } from './onceward/v1/EraseRequest.ts';
import type { EraseResponse as _onceward_v1_EraseResponse, EraseResponse__Output as _onceward_v1_EraseResponse__Output } from './onceward/v1/EraseResponse.ts';
import type { FindRecordsRequest as _onceward_v1_FindRecordsRequest, FindRecordsRequest__Output as _onceward_v1_FindRecordsRequest__Output } from './onceward/v1/FindRecordsRequest.ts';
import type { FindRecordsResponse as _onceward_v1_FindRecordsResponse, FindRecordsResponse__Output as _onceward_v1_FindRecordsResponse__Output } from './onceward/v1/FindRecordsResponse.ts';
import type { Fingerprint as _onceward_v1_Fingerprint, Fingerprint__Output as _onceward_v1_Fingerprint__Output } from './onceward/v1/Fingerprint.ts';
import type { ForgetRequest as _onceward_v1_ForgetRequest, ForgetRequest__Output as _onceward_v1_ForgetRequest__Output } from './onceward/v1/ForgetRequest.ts';
import type { ForgetResponse as _onceward_v1_ForgetResponse, ForgetResponse__Output as _onceward_v1_ForgetResponse__Output } from './onceward/v1/ForgetResponse.ts';
import type { FoundEvent as _onceward_v1_FoundEvent, FoundEvent__Output as _onceward_v1_FoundEvent__Output } from './onceward/v1/FoundEvent.ts';
import type { GapWindow as _onceward_v1_GapWindow, GapWindow__Output as _onceward_v1_GapWindow__Output } from './onceward/v1/GapWindow.ts';
import type { GetActivityRequest as _onceward_v1_GetActivityRequest, GetActivityRequest__Output as _onceward_v1_GetActivityRequest__Output } from './onceward/v1/GetActivityRequest.ts';
import type { GetActivityResponse as _onceward_v1_GetActivityResponse, GetActivityResponse__Output as _onceward_v1_GetActivityResponse__Output } from './onceward/v1/GetActivityResponse.ts';
import type { GetRetryStatsRequest as _onceward_v1_GetRetryStatsRequest, GetRetryStatsRequest__Output as _onceward_v1_GetRetryStatsRequest__Output } from './onceward/v1/GetRetryStatsRequest.ts';
import type { GetRetryStatsResponse as _onceward_v1_GetRetryStatsResponse, GetRetryStatsResponse__Output as _onceward_v1_GetRetryStatsResponse__Output } from './onceward/v1/GetRetryStatsResponse.ts';
import type { GetServerInfoRequest as _onceward_v1_GetServerInfoRequest, GetServerInfoRequest__Output as _onceward_v1_GetServerInfoRequest__Output } from './onceward/v1/GetServerInfoRequest.ts';
import type { GetServerInfoResponse as _onceward_v1_GetServerInfoResponse, GetServerInfoResponse__Output as _onceward_v1_GetServerInfoResponse__Output } from './onceward/v1/GetServerInfoResponse.ts';
import type { GetStatsRequest as _onceward_v1_GetStatsRequest, GetStatsRequest__Output as _onceward_v1_GetStatsRequest__Output } from './onceward/v1/GetStatsRequest.ts';
import type { GetStatsResponse as _onceward_v1_GetStatsResponse, GetStatsResponse__Output as _onceward_v1_GetStatsResponse__Output } from './onceward/v1/GetStatsResponse.ts';
import type { GroupRecordsRequest as _onceward_v1_GroupRecordsRequest, GroupRecordsRequest__Output as _onceward_v1_GroupRecordsRequest__Output } from './onceward/v1/GroupRecordsRequest.ts';
import type { GroupRecordsResponse as _onceward_v1_GroupRecordsResponse, GroupRecordsResponse__Output as _onceward_v1_GroupRecordsResponse__Output } from './onceward/v1/GroupRecordsResponse.ts';
import type { LeaseInfo as _onceward_v1_LeaseInfo, LeaseInfo__Output as _onceward_v1_LeaseInfo__Output } from './onceward/v1/LeaseInfo.ts';
import type { LeaseNode as _onceward_v1_LeaseNode, LeaseNode__Output as _onceward_v1_LeaseNode__Output } from './onceward/v1/LeaseNode.ts';
import type { Limits as _onceward_v1_Limits, Limits__Output as _onceward_v1_Limits__Output } from './onceward/v1/Limits.ts';
import type { ListAuditRequest as _onceward_v1_ListAuditRequest, ListAuditRequest__Output as _onceward_v1_ListAuditRequest__Output } from './onceward/v1/ListAuditRequest.ts';
import type { ListAuditResponse as _onceward_v1_ListAuditResponse, ListAuditResponse__Output as _onceward_v1_ListAuditResponse__Output } from './onceward/v1/ListAuditResponse.ts';
import type { ListNamespacesRequest as _onceward_v1_ListNamespacesRequest, ListNamespacesRequest__Output as _onceward_v1_ListNamespacesRequest__Output } from './onceward/v1/ListNamespacesRequest.ts';
import type { ListNamespacesResponse as _onceward_v1_ListNamespacesResponse, ListNamespacesResponse__Output as _onceward_v1_ListNamespacesResponse__Output } from './onceward/v1/ListNamespacesResponse.ts';
import type { ListRecordsRequest as _onceward_v1_ListRecordsRequest, ListRecordsRequest__Output as _onceward_v1_ListRecordsRequest__Output } from './onceward/v1/ListRecordsRequest.ts';
import type { ListRecordsResponse as _onceward_v1_ListRecordsResponse, ListRecordsResponse__Output as _onceward_v1_ListRecordsResponse__Output } from './onceward/v1/ListRecordsResponse.ts';
import type { NamespaceStats as _onceward_v1_NamespaceStats, NamespaceStats__Output as _onceward_v1_NamespaceStats__Output } from './onceward/v1/NamespaceStats.ts';
import type { NamespaceSummary as _onceward_v1_NamespaceSummary, NamespaceSummary__Output as _onceward_v1_NamespaceSummary__Output } from './onceward/v1/NamespaceSummary.ts';
import type { OldSidecar as _onceward_v1_OldSidecar, OldSidecar__Output as _onceward_v1_OldSidecar__Output } from './onceward/v1/OldSidecar.ts';
import type { OperationRetries as _onceward_v1_OperationRetries, OperationRetries__Output as _onceward_v1_OperationRetries__Output } from './onceward/v1/OperationRetries.ts';
import type { Ordering as _onceward_v1_Ordering, Ordering__Output as _onceward_v1_Ordering__Output } from './onceward/v1/Ordering.ts';
import type { OutcomeCount as _onceward_v1_OutcomeCount, OutcomeCount__Output as _onceward_v1_OutcomeCount__Output } from './onceward/v1/OutcomeCount.ts';
import type { ReadResultRequest as _onceward_v1_ReadResultRequest, ReadResultRequest__Output as _onceward_v1_ReadResultRequest__Output } from './onceward/v1/ReadResultRequest.ts';
import type { ReadResultResponse as _onceward_v1_ReadResultResponse, ReadResultResponse__Output as _onceward_v1_ReadResultResponse__Output } from './onceward/v1/ReadResultResponse.ts';
import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from './onceward/v1/Record.ts';
import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from './onceward/v1/RecordAddress.ts';
import type { RecordGroup as _onceward_v1_RecordGroup, RecordGroup__Output as _onceward_v1_RecordGroup__Output } from './onceward/v1/RecordGroup.ts';
import type { ResolveRequest as _onceward_v1_ResolveRequest, ResolveRequest__Output as _onceward_v1_ResolveRequest__Output } from './onceward/v1/ResolveRequest.ts';
import type { ResolveResponse as _onceward_v1_ResolveResponse, ResolveResponse__Output as _onceward_v1_ResolveResponse__Output } from './onceward/v1/ResolveResponse.ts';
import type { Result as _onceward_v1_Result, Result__Output as _onceward_v1_Result__Output } from './onceward/v1/Result.ts';
import type { RetriedOperation as _onceward_v1_RetriedOperation, RetriedOperation__Output as _onceward_v1_RetriedOperation__Output } from './onceward/v1/RetriedOperation.ts';
import type { RetriedRecord as _onceward_v1_RetriedRecord, RetriedRecord__Output as _onceward_v1_RetriedRecord__Output } from './onceward/v1/RetriedRecord.ts';
import type { RetryAnomaly as _onceward_v1_RetryAnomaly, RetryAnomaly__Output as _onceward_v1_RetryAnomaly__Output } from './onceward/v1/RetryAnomaly.ts';
import type { RunChange as _onceward_v1_RunChange, RunChange__Output as _onceward_v1_RunChange__Output } from './onceward/v1/RunChange.ts';
import type { RunChangeResult as _onceward_v1_RunChangeResult, RunChangeResult__Output as _onceward_v1_RunChangeResult__Output } from './onceward/v1/RunChangeResult.ts';
import type { Shard as _onceward_v1_Shard, Shard__Output as _onceward_v1_Shard__Output } from './onceward/v1/Shard.ts';
import type { StartRunRequest as _onceward_v1_StartRunRequest, StartRunRequest__Output as _onceward_v1_StartRunRequest__Output } from './onceward/v1/StartRunRequest.ts';
import type { StartRunResponse as _onceward_v1_StartRunResponse, StartRunResponse__Output as _onceward_v1_StartRunResponse__Output } from './onceward/v1/StartRunResponse.ts';
import type { Topology as _onceward_v1_Topology, Topology__Output as _onceward_v1_Topology__Output } from './onceward/v1/Topology.ts';
import type { UnfinishedCount as _onceward_v1_UnfinishedCount, UnfinishedCount__Output as _onceward_v1_UnfinishedCount__Output } from './onceward/v1/UnfinishedCount.ts';
import type { UpgradeRequest as _onceward_v1_UpgradeRequest, UpgradeRequest__Output as _onceward_v1_UpgradeRequest__Output } from './onceward/v1/UpgradeRequest.ts';
import type { UpgradeResponse as _onceward_v1_UpgradeResponse, UpgradeResponse__Output as _onceward_v1_UpgradeResponse__Output } from './onceward/v1/UpgradeResponse.ts';
import type { WaitingShard as _onceward_v1_WaitingShard, WaitingShard__Output as _onceward_v1_WaitingShard__Output } from './onceward/v1/WaitingShard.ts';
import type { Warning as _onceward_v1_Warning, Warning__Output as _onceward_v1_Warning__Output } from './onceward/v1/Warning.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  google: {
    protobuf: {
      Any: MessageTypeDefinition<_google_protobuf_Any, _google_protobuf_Any__Output>
      Timestamp: MessageTypeDefinition<_google_protobuf_Timestamp, _google_protobuf_Timestamp__Output>
    }
    rpc: {
      Status: MessageTypeDefinition<_google_rpc_Status, _google_rpc_Status__Output>
    }
  }
  onceward: {
    v1: {
      AcceptLossRequest: MessageTypeDefinition<_onceward_v1_AcceptLossRequest, _onceward_v1_AcceptLossRequest__Output>
      AcceptLossResponse: MessageTypeDefinition<_onceward_v1_AcceptLossResponse, _onceward_v1_AcceptLossResponse__Output>
      ActivitySample: MessageTypeDefinition<_onceward_v1_ActivitySample, _onceward_v1_ActivitySample__Output>
      AdminService: SubtypeConstructor<typeof grpc.Client, _onceward_v1_AdminServiceClient> & { service: _onceward_v1_AdminServiceDefinition }
      ApplyRunRequest: MessageTypeDefinition<_onceward_v1_ApplyRunRequest, _onceward_v1_ApplyRunRequest__Output>
      ApplyRunResponse: MessageTypeDefinition<_onceward_v1_ApplyRunResponse, _onceward_v1_ApplyRunResponse__Output>
      Attempt: MessageTypeDefinition<_onceward_v1_Attempt, _onceward_v1_Attempt__Output>
      AuditEntry: MessageTypeDefinition<_onceward_v1_AuditEntry, _onceward_v1_AuditEntry__Output>
      CallerInfo: MessageTypeDefinition<_onceward_v1_CallerInfo, _onceward_v1_CallerInfo__Output>
      Checkpoint: MessageTypeDefinition<_onceward_v1_Checkpoint, _onceward_v1_Checkpoint__Output>
      Defaults: MessageTypeDefinition<_onceward_v1_Defaults, _onceward_v1_Defaults__Output>
      EndRunRequest: MessageTypeDefinition<_onceward_v1_EndRunRequest, _onceward_v1_EndRunRequest__Output>
      EndRunResponse: MessageTypeDefinition<_onceward_v1_EndRunResponse, _onceward_v1_EndRunResponse__Output>
      EndedAttempt: MessageTypeDefinition<_onceward_v1_EndedAttempt, _onceward_v1_EndedAttempt__Output>
      EraseRequest: MessageTypeDefinition<_onceward_v1_EraseRequest, _onceward_v1_EraseRequest__Output>
      EraseResponse: MessageTypeDefinition<_onceward_v1_EraseResponse, _onceward_v1_EraseResponse__Output>
      FindRecordsRequest: MessageTypeDefinition<_onceward_v1_FindRecordsRequest, _onceward_v1_FindRecordsRequest__Output>
      FindRecordsResponse: MessageTypeDefinition<_onceward_v1_FindRecordsResponse, _onceward_v1_FindRecordsResponse__Output>
      Fingerprint: MessageTypeDefinition<_onceward_v1_Fingerprint, _onceward_v1_Fingerprint__Output>
      ForgetRequest: MessageTypeDefinition<_onceward_v1_ForgetRequest, _onceward_v1_ForgetRequest__Output>
      ForgetResponse: MessageTypeDefinition<_onceward_v1_ForgetResponse, _onceward_v1_ForgetResponse__Output>
      FoundEvent: MessageTypeDefinition<_onceward_v1_FoundEvent, _onceward_v1_FoundEvent__Output>
      GapWindow: MessageTypeDefinition<_onceward_v1_GapWindow, _onceward_v1_GapWindow__Output>
      GetActivityRequest: MessageTypeDefinition<_onceward_v1_GetActivityRequest, _onceward_v1_GetActivityRequest__Output>
      GetActivityResponse: MessageTypeDefinition<_onceward_v1_GetActivityResponse, _onceward_v1_GetActivityResponse__Output>
      GetRetryStatsRequest: MessageTypeDefinition<_onceward_v1_GetRetryStatsRequest, _onceward_v1_GetRetryStatsRequest__Output>
      GetRetryStatsResponse: MessageTypeDefinition<_onceward_v1_GetRetryStatsResponse, _onceward_v1_GetRetryStatsResponse__Output>
      GetServerInfoRequest: MessageTypeDefinition<_onceward_v1_GetServerInfoRequest, _onceward_v1_GetServerInfoRequest__Output>
      GetServerInfoResponse: MessageTypeDefinition<_onceward_v1_GetServerInfoResponse, _onceward_v1_GetServerInfoResponse__Output>
      GetStatsRequest: MessageTypeDefinition<_onceward_v1_GetStatsRequest, _onceward_v1_GetStatsRequest__Output>
      GetStatsResponse: MessageTypeDefinition<_onceward_v1_GetStatsResponse, _onceward_v1_GetStatsResponse__Output>
      GroupRecordsRequest: MessageTypeDefinition<_onceward_v1_GroupRecordsRequest, _onceward_v1_GroupRecordsRequest__Output>
      GroupRecordsResponse: MessageTypeDefinition<_onceward_v1_GroupRecordsResponse, _onceward_v1_GroupRecordsResponse__Output>
      LeaseInfo: MessageTypeDefinition<_onceward_v1_LeaseInfo, _onceward_v1_LeaseInfo__Output>
      LeaseNode: MessageTypeDefinition<_onceward_v1_LeaseNode, _onceward_v1_LeaseNode__Output>
      Limits: MessageTypeDefinition<_onceward_v1_Limits, _onceward_v1_Limits__Output>
      ListAuditRequest: MessageTypeDefinition<_onceward_v1_ListAuditRequest, _onceward_v1_ListAuditRequest__Output>
      ListAuditResponse: MessageTypeDefinition<_onceward_v1_ListAuditResponse, _onceward_v1_ListAuditResponse__Output>
      ListNamespacesRequest: MessageTypeDefinition<_onceward_v1_ListNamespacesRequest, _onceward_v1_ListNamespacesRequest__Output>
      ListNamespacesResponse: MessageTypeDefinition<_onceward_v1_ListNamespacesResponse, _onceward_v1_ListNamespacesResponse__Output>
      ListRecordsRequest: MessageTypeDefinition<_onceward_v1_ListRecordsRequest, _onceward_v1_ListRecordsRequest__Output>
      ListRecordsResponse: MessageTypeDefinition<_onceward_v1_ListRecordsResponse, _onceward_v1_ListRecordsResponse__Output>
      NamespaceStats: MessageTypeDefinition<_onceward_v1_NamespaceStats, _onceward_v1_NamespaceStats__Output>
      NamespaceSummary: MessageTypeDefinition<_onceward_v1_NamespaceSummary, _onceward_v1_NamespaceSummary__Output>
      OldSidecar: MessageTypeDefinition<_onceward_v1_OldSidecar, _onceward_v1_OldSidecar__Output>
      OperationRetries: MessageTypeDefinition<_onceward_v1_OperationRetries, _onceward_v1_OperationRetries__Output>
      Ordering: MessageTypeDefinition<_onceward_v1_Ordering, _onceward_v1_Ordering__Output>
      OutcomeCount: MessageTypeDefinition<_onceward_v1_OutcomeCount, _onceward_v1_OutcomeCount__Output>
      ReadResultRequest: MessageTypeDefinition<_onceward_v1_ReadResultRequest, _onceward_v1_ReadResultRequest__Output>
      ReadResultResponse: MessageTypeDefinition<_onceward_v1_ReadResultResponse, _onceward_v1_ReadResultResponse__Output>
      Record: MessageTypeDefinition<_onceward_v1_Record, _onceward_v1_Record__Output>
      RecordAddress: MessageTypeDefinition<_onceward_v1_RecordAddress, _onceward_v1_RecordAddress__Output>
      RecordGroup: MessageTypeDefinition<_onceward_v1_RecordGroup, _onceward_v1_RecordGroup__Output>
      ResolveRequest: MessageTypeDefinition<_onceward_v1_ResolveRequest, _onceward_v1_ResolveRequest__Output>
      ResolveResponse: MessageTypeDefinition<_onceward_v1_ResolveResponse, _onceward_v1_ResolveResponse__Output>
      Result: MessageTypeDefinition<_onceward_v1_Result, _onceward_v1_Result__Output>
      RetriedOperation: MessageTypeDefinition<_onceward_v1_RetriedOperation, _onceward_v1_RetriedOperation__Output>
      RetriedRecord: MessageTypeDefinition<_onceward_v1_RetriedRecord, _onceward_v1_RetriedRecord__Output>
      RetryAnomaly: MessageTypeDefinition<_onceward_v1_RetryAnomaly, _onceward_v1_RetryAnomaly__Output>
      RunChange: MessageTypeDefinition<_onceward_v1_RunChange, _onceward_v1_RunChange__Output>
      RunChangeResult: MessageTypeDefinition<_onceward_v1_RunChangeResult, _onceward_v1_RunChangeResult__Output>
      Shard: MessageTypeDefinition<_onceward_v1_Shard, _onceward_v1_Shard__Output>
      StartRunRequest: MessageTypeDefinition<_onceward_v1_StartRunRequest, _onceward_v1_StartRunRequest__Output>
      StartRunResponse: MessageTypeDefinition<_onceward_v1_StartRunResponse, _onceward_v1_StartRunResponse__Output>
      Topology: MessageTypeDefinition<_onceward_v1_Topology, _onceward_v1_Topology__Output>
      UnfinishedCount: MessageTypeDefinition<_onceward_v1_UnfinishedCount, _onceward_v1_UnfinishedCount__Output>
      UpgradeRequest: MessageTypeDefinition<_onceward_v1_UpgradeRequest, _onceward_v1_UpgradeRequest__Output>
      UpgradeResponse: MessageTypeDefinition<_onceward_v1_UpgradeResponse, _onceward_v1_UpgradeResponse__Output>
      WaitingShard: MessageTypeDefinition<_onceward_v1_WaitingShard, _onceward_v1_WaitingShard__Output>
      Warning: MessageTypeDefinition<_onceward_v1_Warning, _onceward_v1_Warning__Output>
    }
  }
}

