import { num } from '../lib/format';
import type { Plan_StepJson, Plan_VertexJson, PlanJson } from '../schema/node/v1/status_pb';

/** Returns the steps of a vertex, upstream first. */
export function stepsOf(plan: PlanJson | undefined, vertex: Plan_VertexJson | undefined): Plan_StepJson[] {
	return (vertex?.steps ?? []).flatMap((i) => plan?.steps?.[num(i)] ?? []);
}

/** Returns the vertex that has a step. */
export function vertexOf(plan: PlanJson | undefined, step: string | undefined): Plan_VertexJson | undefined {
	return plan?.vertices?.find((vertex) => stepsOf(plan, vertex).some(({ name }) => name === step));
}

/** Returns the steps of a vertex by the names that the flow has given them. A step and its parts share an entry. */
export function namedStepsOf(plan: PlanJson | undefined, vertex: Plan_VertexJson | undefined) {
	const steps = stepsOf(plan, vertex);
	const owner = (step: Plan_StepJson) => step.partOf ?? step.name ?? '';
	return [...new Set(steps.map(owner))].map((name) => {
		const parts = steps.filter((step) => owner(step) === name);
		const own = parts.find((step) => step.name === name);
		return { name, kind: (own ?? parts[0])?.kind, parts: parts.map((step) => step.name) };
	});
}

/** Returns the name of a vertex for people. Figures of the past may have one that the plan lacks. */
export function labelOf(plan: PlanJson | undefined, vertex: string | undefined): string | undefined {
	const found = plan?.vertices?.find(({ name }) => name === vertex);
	const [first, ...rest] = namedStepsOf(plan, found).map(({ name }) => name);
	return rest.length > 0 ? `${first} → ${rest.at(-1)}` : (first ?? vertex);
}
