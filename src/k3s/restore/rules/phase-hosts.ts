import {
  changesVersion,
  decisionIn,
  joiningServers,
  type RestorePlan,
  replacesServers,
  restartsAgents,
  type Source,
} from './restore-plan.ts';

type Names = readonly string[];

/** On which hosts each phase of playbooks/restore.yml runs, which has the result as `hosts_to`. A phase without hosts is left out. */
export function phaseHosts(plan: RestorePlan): Readonly<Record<string, Names>> {
  return { ...beforeOutage(plan), ...withoutCluster(plan), ...afterSource(plan) };
}

function onlyIf(condition: boolean, hosts: Names): Names {
  return condition ? hosts : [];
}

function sourceIf({ source }: RestorePlan, ...kinds: readonly Source['data'][]): Names {
  return onlyIf(kinds.includes(source.data), [source.server]);
}

function beforeOutage(plan: RestorePlan): Record<string, Names> {
  const { source, servers, agents } = plan;
  const decision = decisionIn(plan);
  const nodes = [...servers, ...agents];
  const versioned = onlyIf(changesVersion(plan), nodes);
  return {
    change_version: versioned,
    install: onlyIf(source.data === 'snapshot' && source.needsK3s === true, [source.server]),
    upgrade: decision?.upgraded ?? [],
    check_settings: decision ? nodes.filter((host) => !decision.outdated.includes(host)) : versioned,
    begin: servers,
    rotate: onlyIf(plan.newToken !== undefined, servers),
    reach_servers: onlyIf(decision !== undefined, servers),
    learn_addresses: decision ? nodes : onlyIf(replacesServers(plan), agents),
  };
}

function withoutCluster(plan: RestorePlan): Record<string, Names> {
  const { source, servers, agents, version, isOnEmpty } = plan;
  const decision = decisionIn(plan);
  const others = servers.filter((host) => host !== source.server);
  // The steps leave a server alone that has joined in an interrupted run.
  const isAlone =
    source.data === 'snapshot' ||
    source.data === 'member' ||
    (source.data === 'restored' && !source.isExternal);
  const voting = source.data === 'quorum' ? source.decision : undefined;
  const replaced = voting?.replaced.map(({ host }) => host) ?? [];
  return {
    end_pods: onlyIf(changesVersion(plan), version?.stopping ?? []),
    // A server with a new address may still vote.
    stop: isAlone ? servers : replaced.filter((host) => !voting?.moved.includes(host)),
    empty: onlyIf(isAlone, others),
    go_back: onlyIf(source.data === 'earlier', servers),
    reset: sourceIf(plan, 'snapshot', 'member'),
    restart_later: onlyIf(restartsAgents(plan), agents),
    vote: voting?.voters ?? [],
    start_together:
      source.data === 'earlier'
        ? onlyIf(!isOnEmpty, servers)
        : onlyIf(source.data === 'restored' && isAlone, others),
    start_restored: sourceIf(plan, 'snapshot', 'restored'),
    start_recovered: sourceIf(plan, 'member', 'quorum'),
    revoke_agents: [source.server],
    empty_later: replaced,
    reload: decision?.reloaded ?? [],
  };
}

function afterSource(plan: RestorePlan): Record<string, Names> {
  const { source, servers, agents, version, isOnEmpty } = plan;
  const decision = decisionIn(plan);
  const nodes = [...servers, ...agents];
  const isSnapshot = source.data === 'snapshot' || source.data === 'restored';
  const awaitsWorkloads = version !== undefined && source.data !== 'awaited';
  const finishing = awaitsWorkloads ? nodes : decision ? [source.server] : onlyIf(isSnapshot, servers);
  return {
    start: isSnapshot
      ? servers.filter((host) => host !== source.server)
      : onlyIf(decision !== undefined || (source.data === 'earlier' && !isOnEmpty), servers),
    update_files: decision?.outdated ?? [],
    join: joiningServers(plan),
    reconfigure: decision?.reconfigured ?? [],
    // The arguments of a joining server may still bootstrap a cluster.
    reinstall: decision ? [...decision.reconfigured, ...decision.joining] : [],
    replace_lost_files: onlyIf(replacesServers(plan), [source.server]),
    follow: onlyIf(
      awaitsWorkloads ? version.started !== undefined : isSnapshot || decision !== undefined,
      agents,
    ),
    // Their kubeconfigs may have the CA or the address of another cluster now.
    rewrite_kubeconfigs: onlyIf(source.data !== 'earlier' && source.data !== 'awaited', servers),
    finish: finishing,
    pin_names: onlyIf(isOnEmpty === true, finishing),
    check_volumes: onlyIf(!awaitsWorkloads && !plan.fillsVolumes, finishing),
    await_workloads: onlyIf(awaitsWorkloads, servers),
  };
}
