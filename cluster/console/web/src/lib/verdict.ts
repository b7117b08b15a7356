import type { FindingJson, OverviewJson, VerdictJson } from '../schema/node/v1/console_pb';

/** How good something is. Each tone is a class of app.css. */
export type Tone = 'good' | 'warn' | 'bad' | 'quiet';

const verdicts: Record<VerdictJson, { word: string; tone: Tone }> = {
	VERDICT_UNSPECIFIED: { word: 'Unknown', tone: 'quiet' },
	VERDICT_KEEPS_UP: { word: 'Keeps up', tone: 'good' },
	VERDICT_BEHIND: { word: 'Behind', tone: 'warn' },
	VERDICT_WAITING: { word: 'Waiting', tone: 'warn' },
	VERDICT_RESTARTING: { word: 'Restarting', tone: 'bad' },
	VERDICT_FAILED: { word: 'Failed', tone: 'bad' },
	VERDICT_STOPPED: { word: 'Stopped', tone: 'quiet' },
	VERDICT_ENDED: { word: 'Ended', tone: 'quiet' },
	VERDICT_STARTING: { word: 'Starting', tone: 'quiet' },
	VERDICT_STANDING_BY: { word: 'Standing by', tone: 'good' },
	VERDICT_UNKNOWN: { word: 'No answer', tone: 'bad' },
};

function verdictOf(overview: OverviewJson | undefined): { word: string; tone: Tone } {
	// A node of a later release may have further verdicts.
	return verdicts[overview?.verdict ?? 'VERDICT_UNSPECIFIED'] ?? verdicts.VERDICT_UNSPECIFIED;
}

/** Returns the finding that the sentence names. A job may have one although it keeps up. */
export function causeOf(overview: OverviewJson | undefined): FindingJson | undefined {
	const first = overview?.findings?.[0];
	return first && toneOf(first) !== 'quiet' ? first : undefined;
}

/** Returns the tone of the sentence: that of the verdict or, if that is no trouble, of the cause. */
export function troubleOf(overview: OverviewJson | undefined): Tone {
	const [{ tone }, cause] = [verdictOf(overview), causeOf(overview)];
	return cause && (tone === 'good' || tone === 'quiet') ? toneOf(cause) : tone;
}

/** Returns the badge of a job. It is not green while the job has a warning. */
export function badgeOf(overview: OverviewJson | undefined): { word: string; tone: Tone } {
	const { word, tone } = verdictOf(overview);
	return { word, tone: tone === 'good' ? troubleOf(overview) : tone };
}

export function toneOf(finding: FindingJson): Tone {
	return finding.severity === 'SEVERITY_ERROR' ? 'bad' : finding.severity === 'SEVERITY_WARNING' ? 'warn' : 'quiet';
}
