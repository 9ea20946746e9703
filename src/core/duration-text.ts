/** `0.4s`, `12s`, `3m 05s`, `1h 02m`. */
export function formatDuration(ms: number): string {
  if (ms < 9_950) return `${(Math.max(0, ms) / 1000).toFixed(1)}s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes}m ${twoDigits(seconds % 60)}s`;
  return `${Math.floor(minutes / 60)}h ${twoDigits(minutes % 60)}m`;
}

/** A deadline without zero seconds: `90s`, `5m`. */
export function formatDeadline(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return seconds >= 60 && seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}

/** `12s`, `26h 00m`, `3d`. */
export function formatAge(ms: number): string {
  const days = Math.floor(ms / 86_400_000);
  return days < 3 ? formatDuration(ms) : `${days}d`;
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0');
}
