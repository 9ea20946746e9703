/** The platforms with a standalone fleet binary, which needs no Node. */
export const fleetPlatforms = [
  'linux-x64',
  'linux-arm64',
  'macos-x64',
  'macos-arm64',
  'windows-x64',
] as const;
export type FleetPlatform = (typeof fleetPlatforms)[number];

/** The published file name of the standalone binary. */
export function fleetFileName(platform: FleetPlatform): string {
  return `fleet-${platform}${platform.startsWith('windows') ? '.exe' : ''}`;
}

/** This machine's platform; `undefined` if there is no standalone binary for it. */
export function localFleetPlatform(
  system = process.platform,
  arch = process.arch,
): FleetPlatform | undefined {
  const names: Partial<Record<NodeJS.Platform, string>> = {
    linux: 'linux',
    darwin: 'macos',
    win32: 'windows',
  };
  return fleetPlatforms.find((platform) => platform === `${names[system]}-${arch}`);
}
