/**
 * Names that Kubernetes no longer accepts, each with the first minor version of Kubernetes 1 that refuses it. 29 also stands for earlier
 * removals: older versions are not checked.
 * Sources: up to v1.34, the names in the help of Kubernetes' binaries from v1.21 on, tried on each minor version from v1.29 on. For later
 * versions its source: test/compatibility_lifecycle/reference/versioned_feature_list.yaml, features/known_features.go of client-go, and
 * the flags in cmd/.
 */
type FirstMinors = ReadonlyMap<string, number>;

export type Component =
  | 'kube-apiserver'
  | 'kube-controller-manager'
  | 'kube-scheduler'
  | 'kube-cloud-controller-manager'
  | 'kubelet'
  | 'kube-proxy';

function byName(byMinor: Readonly<Record<number, string>>): FirstMinors {
  return new Map(
    Object.entries(byMinor).flatMap(([minor, names]) =>
      names.split(/\s+/).map((name) => [name, Number(minor)] as const),
    ),
  );
}

/** All components of k3s share one set of gates. */
export const removedGates: FirstMinors = byName({
  29: `BalanceAttachedNodeVolumes BoundServiceAccountTokenVolume CSIInlineVolume CSIMigration CSIMigrationAWS
CSIMigrationAzureDisk CSIMigrationGCE CSIMigrationOpenStack CSIMigrationvSphere CSIMigrationvSphereComplete
CSIServiceAccountToken CSIStorageCapacity CSIVolumeFSGroupPolicy CSRDuration ConfigurableFSGroupPolicy
ControllerManagerLeaderMigration CronJobControllerV2 CronJobTimeZone DaemonSetUpdateSurge DefaultPodTopologySpread
DelegateFSGroupToCSIDriver DevicePlugins DisableAcceleratorUsageMetrics DownwardAPIHugePages DynamicKubeletConfig
EndpointSliceProxying EndpointSliceTerminatingCondition EphemeralContainers ExpandCSIVolumes
ExpandInUsePersistentVolumes ExpandPersistentVolumes GRPCContainerProbe GenericEphemeralVolume HugePageStorageMediumSize
IPv6DualStack IdentifyPodOS IndexedJob IngressClassNamespacedParams JobMutableNodeSchedulingDirectives
JobTrackingWithFinalizers KubeletCredentialProviders LegacyServiceAccountTokenNoAutoGeneration
LocalStorageCapacityIsolation MixedProtocolLBService MultiCIDRRangeAllocator NamespaceDefaultLabelName
NetworkPolicyEndPort NetworkPolicyStatus NonPreemptingPriority OpenAPIV3 PodAffinityNamespaceSelector
PodHasNetworkCondition PodOverhead PodSecurity PreferNominatedNode ProbeTerminationGracePeriod
RetroactiveDefaultStorageClass SeccompDefault ServiceIPStaticSubrange ServiceInternalTrafficPolicy
ServiceLBNodePortControl ServiceLoadBalancerClass ServiceTopology SetHostnameAsFQDN StatefulSetMinReadySeconds
SuspendJob TTLAfterFinished TopologyManager UserNamespacesStatelessPodsSupport ValidateProxyRedirects WarningHeaders
WindowsEndpointSliceProxying WindowsHostProcessContainers all alpha beta csiMigrationRBD ga v1`,
  30: `APISelfSubjectReview CSIMigrationAzureFile ExpandedDNSConfig ExperimentalHostUserNamespaceDefaulting
IPTablesOwnershipCleanup KubeletPodResources KubeletPodResourcesGetAllocatable LegacyServiceAccountTokenTracking
MinimizeIPTablesRestore ProxyTerminatingEndpoints RemoveSelfLink SecurityContextDeny`,
  31: `APIPriorityAndFairness CSIMigrationRBD CSINodeExpandSecret ConsistentHTTPGetHandlers CustomResourceValidationExpressions
DefaultHostNetworkHostPortsInPodTemplates InTreePluginAWSUnregister InTreePluginAzureDiskUnregister
InTreePluginAzureFileUnregister InTreePluginGCEUnregister InTreePluginOpenStackUnregister InTreePluginRBDUnregister
InTreePluginvSphereUnregister JobReadyPods ReadWriteOncePod ServiceNodePortStaticSubrange SkipReadOnlyValidationGCE`,
  32: `CloudDualStackNodeIPs DRAControlPlaneController HPAContainerMetrics KMSv2 KMSv2KDF LegacyServiceAccountTokenCleanUp
MinDomainsInPodTopologySpread NewVolumeManagerReconstruction NodeOutOfServiceVolumeDetach PodHostIPs ServerSideApply
ServerSideFieldValidation StableLoadBalancerNodeSet ValidatingAdmissionPolicy ZeroLimitedNominalConcurrencyShares`,
  33: `APIListChunking AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint AppArmor AppArmorFields CPUManager
DisableCloudProviders DisableKubeletCloudCredentialProviders EfficientWatchResumption JobPodFailurePolicy
KubeProxyDrainingTerminatingNodes PDBUnhealthyPodEvictionPolicy PersistentVolumeLastPhaseTransitionTime
RemainingItemCount VolumeCapacityPriority WatchBookmark`,
  34: 'DevicePluginCDIDevices ElasticIndexedJob LegacySidecarContainers PodDisruptionConditions StatefulSetStartOrdinal',
  35: `AllowServiceLBStatusOnNonLB ComponentSLIs CronJobsScheduledAnnotation LoadBalancerIPMode PodIndexLabel
ProbeHostPodSecurityStandards SizeMemoryBackedVolumes StatefulSetAutoDeletePVC StrictCostEnforcementForVAP
StrictCostEnforcementForWebhooks UserNamespacesPodSecurityStandards`,
  36: `CSIMigrationPortworx HonorPVReclaimPolicy InPlacePodVerticalScalingAllocatedStatus InTreePluginPortworxUnregister
MemoryManager ServiceTrafficDistribution StructuredAuthorizationConfiguration TopologyAwareHints
WatchFromStorageWithoutResourceVersion`,
  37: `APIServerTracing AnonymousAuthConfigurableEndpoints AnyVolumeDataSource AuthorizeNodeWithSelectors
AuthorizeWithSelectors BtreeWatchCache ConsistentListFromCache GangScheduling JobBackoffLimitPerIndex
JobPodReplacementPolicy JobSuccessPolicy LogarithmicScaleDown OrderedNamespaceDeletion PodLifecycleSleepAction
PodLifecycleSleepActionAllowZero PreventStaticPodAPIReferences RelaxedDNSSearchValidation
ResilientWatchCacheInitialization RetryGenerateName SchedulerQueueingHints SidecarContainers
StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf StructuredAuthenticationConfiguration
WorkloadAwarePreemption`,
});

/** By the only value that the gate accepts. */
export const lockedGates: Readonly<Record<'true' | 'false', FirstMinors>> = {
  true: byName({
    29: `APIListChunking APIPriorityAndFairness APISelfSubjectReview CPUManager CSIMigrationAzureFile CSINodeExpandSecret
CustomResourceValidationExpressions EfficientWatchResumption ExpandedDNSConfig IPTablesOwnershipCleanup JobReadyPods
KMSv2 KMSv2KDF KubeletPodResources KubeletPodResourcesGetAllocatable LegacyServiceAccountTokenTracking
MinimizeIPTablesRestore NodeOutOfServiceVolumeDetach ProxyTerminatingEndpoints ReadWriteOncePod RemainingItemCount
RemoveSelfLink ServerSideApply ServerSideFieldValidation ServiceNodePortStaticSubrange WatchBookmark`,
    30: `AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint CloudDualStackNodeIPs ConsistentHTTPGetHandlers
HPAContainerMetrics LegacyServiceAccountTokenCleanUp MinDomainsInPodTopologySpread NewVolumeManagerReconstruction
PodHostIPs PodSchedulingReadiness StableLoadBalancerNodeSet ValidatingAdmissionPolicy
ZeroLimitedNominalConcurrencyShares`,
    31: `AppArmor AppArmorFields DevicePluginCDIDevices DisableCloudProviders DisableKubeletCloudCredentialProviders
ElasticIndexedJob JobPodFailurePolicy KubeProxyDrainingTerminatingNodes LogarithmicScaleDown
PDBUnhealthyPodEvictionPolicy PersistentVolumeLastPhaseTransitionTime PodDisruptionConditions StatefulSetStartOrdinal`,
    32: `ComponentSLIs CronJobsScheduledAnnotation CustomResourceFieldSelectors LoadBalancerIPMode MemoryManager PodIndexLabel
RetryGenerateName ServiceAccountTokenJTI ServiceAccountTokenNodeBindingValidation ServiceAccountTokenPodNodeInfo
SizeMemoryBackedVolumes StatefulSetAutoDeletePVC StrictCostEnforcementForVAP StrictCostEnforcementForWebhooks
StructuredAuthorizationConfiguration`,
    33: `AnyVolumeDataSource BtreeWatchCache CPUManagerPolicyOptions CRDValidationRatcheting CSIMigrationPortworx
HonorPVReclaimPolicy JobBackoffLimitPerIndex JobSuccessPolicy MatchLabelKeysInPodAffinity NFTablesProxyMode
NodeInclusionPolicyInPodTopologySpread RecursiveReadOnlyMounts ServiceAccountTokenNodeBinding ServiceTrafficDistribution
SidecarContainers TopologyAwareHints`,
    34: `APIServerTracing AnonymousAuthConfigurableEndpoints AuthorizeNodeWithSelectors AuthorizeWithSelectors
ConsistentListFromCache JobPodReplacementPolicy KubeletCgroupDriverFromCRI KubeletTracing MultiCIDRServiceAllocator
NodeSwap OrderedNamespaceDeletion PodLifecycleSleepAction PodLifecycleSleepActionAllowZero ProbeHostPodSecurityStandards
RecoverVolumeExpansionFailure RelaxedDNSSearchValidation RelaxedEnvironmentVariableValidation
ResilientWatchCacheInitialization SchedulerQueueingHints SeparateTaintEvictionController
StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf StructuredAuthenticationConfiguration WinDSR
WinOverlay`,
    35: `AggregatedDiscoveryRemoveBetaType DisableAllocatorDualWrite DynamicResourceAllocation ExecProbeTimeout ImageMaximumGCAge
InPlacePodVerticalScaling JobManagedBy PodObservedGenerationTracking PreferSameTrafficDistribution
SupplementalGroupsPolicy SystemdWatchdog`,
    36: `CSIServiceAccountTokenSecrets DRAAdminAccess DeclarativeValidation DisableNodeKubeProxyVersion
ExternalServiceAccountTokenSigner ImageVolume InOrderInformers KubeletFineGrainedAuthz KubeletPSI
KubeletPodResourcesDynamicResources KubeletPodResourcesGet MutableCSINodeAllocatableCount NodeLogQuery ProcMountType
SELinuxChangePolicy SELinuxMountReadWriteOncePod TopologyManagerPolicyOptions UserNamespacesSupport
VolumeAttributesClass`,
    37: `DRAExtendedResource DRAPrioritizedList DRAResourceClaimDeviceStatus DisableCPUQuotaWithExclusiveCPUs
HPAConfigurableTolerance HostnameOverride InPlacePodVerticalScalingInitContainers NodeDeclaredFeatures
PLEGOnDemandRelist PodReadyToStartContainersCondition RelaxedServiceNameValidation
WatchCacheInitializationPostStartHook`,
  }),
  false: byName({
    29: 'ExperimentalHostUserNamespaceDefaulting',
    32: 'AllowServiceLBStatusOnNonLB',
    33: 'WatchFromStorageWithoutResourceVersion',
    35: 'AllowOverwriteTerminationGracePeriodSeconds',
    36: 'GitRepoVolumeDriver SeparateCacheWatchRPC',
    37: 'DeclarativeValidationTakeover',
  }),
};

export const removedAdmissionPlugins: FirstMinors = byName({
  29: 'PodSecurityPolicy',
  30: 'SecurityContextDeny',
  31: 'PersistentVolumeLabel',
  37: 'JobValidation PodGroupWorkloadExists',
});

/** The flags of klog, which all components had. */
export const removedLogFlags: FirstMinors = byName({
  29: `add-dir-header alsologtostderr log-backtrace-at log-dir log-file log-file-max-size logtostderr one-output skip-headers
skip-log-headers stderrthreshold`,
});

export const removedFlags: Readonly<Partial<Record<Component, FirstMinors>>> = {
  'kube-apiserver': byName({
    29: `address enable-swagger-ui experimental-encryption-provider-config experimental-logging-sanitization
identity-lease-duration-seconds identity-lease-renew-interval-seconds insecure-bind-address insecure-port kubelet-https
master-service-namespace port service-account-api-audiences target-ram-mb`,
    31: 'cloud-provider-gce-l7lb-src-cidrs cloud-provider-gce-lb-src-cidrs',
    33: 'cloud-config cloud-provider',
  }),
  'kube-controller-manager': byName({
    29: `address deleting-pods-burst deleting-pods-qps deployment-controller-sync-period enable-taint-manager
experimental-cluster-signing-duration experimental-logging-sanitization pod-eviction-timeout port register-retry-count`,
    31: `cloud-provider-gce-lb-src-cidrs horizontal-pod-autoscaler-downscale-delay horizontal-pod-autoscaler-upscale-delay
volume-host-allow-local-loopback volume-host-cidr-denylist`,
  }),
  'kube-scheduler': byName({
    29: `address algorithm-provider experimental-logging-sanitization hard-pod-affinity-symmetric-weight lock-object-name
lock-object-namespace policy-config-file policy-configmap policy-configmap-namespace port scheduler-name
use-legacy-policy-config`,
  }),
  kubelet: byName({
    29: `chaos-chance cni-bin-dir cni-cache-dir cni-conf-dir container-runtime docker docker-endpoint
docker-env-metadata-whitelist docker-only docker-root docker-tls docker-tls-ca docker-tls-cert docker-tls-key
dynamic-config-dir experimental-bootstrap-kubeconfig experimental-check-node-capabilities-before-mount
experimental-kernel-memcg-notification experimental-logging-sanitization image-pull-progress-deadline
master-service-namespace network-plugin network-plugin-mtu non-masquerade-cidr really-crash-for-testing
redirect-container-streaming seccomp-profile-root`,
    30: 'azure-container-registry-config',
    31: 'iptables-drop-bit iptables-masquerade-bit keep-terminated-pod-volumes',
    34: 'cloud-config register-schedulable',
    35: 'pod-infra-container-image',
    37: `application-metrics-count-limit boot-id-file container-hints containerd containerd-namespace enable-load-reader
event-storage-age-limit event-storage-event-limit global-housekeeping-interval log-cadvisor-usage
machine-id-file storage-driver-buffer-duration storage-driver-db storage-driver-host storage-driver-password
storage-driver-secure storage-driver-table storage-driver-user`,
  }),
  'kube-proxy': byName({
    29: 'udp-timeout',
    31: 'proxy-port-range',
  }),
};
