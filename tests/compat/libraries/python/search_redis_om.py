# SPDX-License-Identifier: Apache-2.0
"""Redis OM: a hash model and a JSON model, with the queries of dialect 1 that it generates."""
import os

from searching import URL, animal, colour, expect, run, sentence, series

# Redis OM has a default connection besides those of the models, so it gets the URL before it is imported.
os.environ["REDIS_OM_URL"] = URL
from redis_om import Coordinates, EmbeddedJsonModel, Field, GeoFilter, HashModel, JsonModel, Migrator  # noqa: E402


class Note(HashModel, index=True):
    number: int = Field(index=True, sortable=True)
    colour: str = Field(index=True)
    text: str = Field(index=True, full_text_search=True)


class Address(EmbeddedJsonModel, index=True):
    city: str = Field(index=True)


class Shop(JsonModel, index=True):
    number: int = Field(index=True, sortable=True)
    sells: list[str] = Field(index=True)
    address: Address
    place: Coordinates = Field(index=True)


def notes(*conditions: object) -> list[int]:
    return [note.number for note in Note.find(*conditions).sort_by("number").all()]


def shops(*conditions: object) -> list[int]:
    return [shop.number for shop in Shop.find(*conditions).sort_by("number").all()]


def write_note(number: int) -> None:
    Note(pk=f"n{number}", number=number, colour=colour(number), text=sentence(number)).save()


def check_notes(numbers: range) -> None:
    last = numbers[-1]
    expect("count", Note.find().count(), len(numbers))
    expect("tag and range", notes(Note.colour == colour(last), Note.number > last // 2),
           [n for n in numbers if colour(n) == colour(last) and n > last // 2])
    expect("or", notes((Note.number < 2) | (Note.number == last)), [n for n in numbers if n < 2 or n == last])
    expect("stem and negation", notes((Note.text % "otter") & ~(Note.colour == "red")),
           [n for n in numbers if animal(n) == "otters" and colour(n) != "red"])
    expect("page", [note.text for note in Note.find().sort_by("-number").page(offset=1, limit=3)],
           [sentence(n) for n in reversed(numbers)][1:4])


def write_shop(number: int) -> None:
    # A tenth of a degree of latitude is 11 km.
    Shop(pk=f"s{number}", number=number, sells=[animal(number), colour(number)],
         address=Address(city=f"City-{number % 4}"), place=(50 + number % 10 / 10, 8)).save()


def check_shops(numbers: range) -> None:
    last = numbers[-1]
    expect("embedded model", shops(Shop.address.city == f"City-{last % 4}"), [n for n in numbers if n % 4 == last % 4])
    expect("list", shops(Shop.sells << [animal(last)]), [n for n in numbers if animal(n) == animal(last)])
    expect("circle", shops(Shop.place == GeoFilter(longitude=8, latitude=50, radius=15, unit="km")),
           [n for n in numbers if n % 10 < 2])


def check_at_end() -> None:
    migrator = Migrator()
    migrator.detect_migrations()
    expect("migrations after the fault", migrator.migrations, [])
    Shop.get("s1").update(address__city="Elsewhere")
    expect("update", shops(Shop.address.city == "Elsewhere"), [1])
    before = notes()
    Note.find(Note.colour == "red").delete()
    expect("delete", notes(), [n for n in before if colour(n) != "red"])


Migrator().run()
run(series(write_note, check_notes), series(write_shop, check_shops), finally_check=check_at_end)
