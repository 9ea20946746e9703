/** The lines that the install script writes or once wrote. Source: `create_systemd_service_file` in install.sh of k3s. */
const standardDirective =
  /^(?:(?:Description|Documentation|Type|ExecStart|Environment|EnvironmentFile)=.*|(?:Wants|After)=network(?:-online)?\.target|WantedBy=multi-user\.target|KillMode=process|Delegate=yes|User=root|LimitNOFILE=1048576|(?:LimitNPROC|LimitCORE|TasksMax)=infinity|TimeoutStartSec=0|Restart=always|RestartSec=5s|ExecStartPre=.*(?:modprobe (?:br_netfilter|overlay)|nm-cloud-setup.*))$/;

/** Source: `create_openrc_service_file`. */
const standardAssignment =
  /^(?:(?:supervisor|name|command|command_args|output_log|error_log|pidfile)=.*|respawn_delay=5|respawn_max=0)$/;

/** The names of the assignments in a unit or init script that the install script would not write again, apart from a unit's environment. */
export function editedDirectives(text: string): readonly string[] {
  const lines = text
    .replace(/\\\n/g, ' ')
    .split('\n')
    .map((line) =>
      line
        .trim()
        .replace(/^export\s+/, '')
        .replace(/\s*=\s*/, '='),
    )
    .filter((line) => !standardDirective.test(line) && !standardAssignment.test(line));
  return [...new Set(lines.flatMap((line) => /^(\w+)=/.exec(line)?.[1] ?? []))];
}
